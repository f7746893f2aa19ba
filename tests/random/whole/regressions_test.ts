/** Shrunk scripts of failures that the whole-system test has found in Convoy. */
import { assertPassed } from "./testing.ts";
import { runScript } from "./run.ts";
import { parseScript } from "./script.ts";

const SCRIPTS = {
  "a cluster that leaves a paused set does not start the revision that the pause has held":
    "app a set; sleep 30; block a-c2; commit a:own; sleep 40; pauseset a; sleep 3; block a-c2; narrow a; sleep 18",
  "a cluster that moves to a step which has passed a commit does not have it yet":
    "app a approval; sleep 18; approve a; sleep 18; commit a:own; sleep 18; pause a-c2; layout a; sleep 18",
  "a cluster that has skipped a commit loses it with the rollback of the next one":
    "app a set; sleep 30; pause a-c2; commit a:own; sleep 30; commit a:own; sleep 30; unpause a-c2; sleep 18; rollback a-c2",
  "a commit status waits for a Release that reads only values from the branch":
    "app a; app b values; sleep 18; pause b; commit b:values; sleep 18",
  "a commit status waits for a Release of a second GitRepository":
    "app a; app b twin; sleep 18; commit b:syntax; sleep 18",
  "a commit is deployed while the polls of a chart and an image fail": "app a values tagged; sleep 18; badpoll a",
  "a restored Release is not Applied without an object that was pruned after the backup":
    "app b set; sleep 30; backup; commit b:extra; sleep 30; restore",
  "a cluster wave does not wait for a child that its parent is about to prune":
    "app a child; app c wave child; remove a",
  "a wait does not accept a commit for a set's Release that was rolled back to an earlier template":
    "app b set child; sleep 30; option b; sleep 40; rollback b-c2; sleep 30; wait b-c2",
  "a wait does not accept a commit whose change to a child set is still blocked":
    "app a set child; sleep 30; remove a; wait a-c1",
  "a sync after a restore approves the waiting Render":
    "app a manual; sleep 3; backup; sync a; sleep 8; restore; sleep 3",
  "a prune does not wait for a takeover that depends on it":
    "app a; app b depends observe; sleep 8; pause a; observe b; commit a:extra",
  "a step without a soak period finishes after the clock is set back":
    "app a approval settling; sleep 45; clock 3600; approve a; sleep 8",
  "a set deletes an unmatched Release after the clock is set back":
    "app a set; sleep 30; narrow a; clock 3600; sleep 30",
  "rolling back a failed canary keeps the failed revision from the other clusters":
    "app a set; sleep 30; commit a:image; sleep 30; rollback a-c1; sleep 30",
  "a held canary holds commits back from the other clusters": "app a set; sleep 30; pause a-c1; commit a:own; sleep 30",
  "holding the Releases of a step keeps its approval":
    "app a approval; sleep 18; approve a; sleep 18; pause a-c2; commit a:own; sleep 18; unpause a-c2; sleep 18",
  "the diff of a first promotion shows what is then installed": "app a approval; sleep 18; reviewset a",
  "the report of an approval shows what is then deployed":
    "app a approval; sleep 18; approve a; sleep 18; commit a:own; sleep 18; reviewset a",
  "a changed ConfigMap goes through the steps":
    "app a approval configmap; sleep 18; approve a; sleep 18; configmap a; sleep 3",
  "dependsOn orders an upgrade between two sets":
    "app a approval; app b set depends; sleep 30; approve a; sleep 40; commit a:own b:own; sleep 40",
  "a set's Release prunes while a Release with computed names is up to date at another commit":
    "app a set; app b set helm; sleep 30; commit a:extra; sleep 30",
  "a set's Release deploys its revision after the sibling that applies its values has a newer commit":
    "app a approval sibling; app b; sleep 18; commit b:own; sleep 3; approve a; sleep 18",
  "a set updates a Release whose pin has expired": "app a set; sleep 30; pin a-c1 applied 10; sleep 30; commit a:own",
  "renaming the directory of a chart item does not uninstall the chart":
    "app a item; sleep 30; commit a:rename; sleep 60",
  "an edit that makes a set observe-only and drops a cluster uninstalls nothing":
    "app a set; sleep 30; narrow a observe; sleep 40",
  "a child set that follows its source does not combine the files of a commit with an earlier template":
    "app a follow child; sleep 30; commit a:own a:option",
  "a rollout with a hook times out after the clock is set back":
    "app a hook queue; sleep 30; commit a:hook; sleep 1; clock 3600; sleep 3; commit a:image; sleep 8",
  "a check during the soak ends after the clock is set back": "app a checked prometheus; sleep 8; clock 3600",
  "the errors of a newer revision do not fail the check of the one that a revert brings back":
    "app a checked delayed; sleep 14; commit a:own; sleep 14; commit a:revert; sleep 20",
  "a sync of a retired Release approves no later value":
    "app a manual configmap; retire a; sync a; configmap a; sleep 12",
  "a sync of a paused Release without a pending Render approves no later spec":
    "app a manual; sync a; sleep 8; pause a; sync a; option a; unpause a; sleep 3",
  "a sync during an outage approves no later spec":
    "app a manual; sync a; sleep 8; network c1 down 20; sync a; option a; sleep 40",
  "setting the clock back revives no expired mutation":
    "app a; sleep 8; mutate a image 10; sleep 18; clock 3600; sync a; sleep 3",
  "a wait does not accept a commit that the set has just taken back from the Release":
    "app a set; sleep 30; commit a:syntax; sleep 8; pinstep a 1 0; relabel c2 canary; sleep 3; rollbackset a 2; sleep 1; sleep 1",
  "a dry run changes nothing":
    "app a; app b approval; sleep 18; commit a:own b:own; sleep 18; dryrun a delete; dryrun a retire; dryrun a rollback; " +
    "dryrun b-c1 approve set; dryrun b-c1 pin set; pin a previous --wait; dryrun a unpin; pause a; dryrun a unpause; sleep 8",
  "the commands that end a hold or delete do what their dry run and their wait report":
    "app a; sleep 18; pause a; commit a:own; sleep 8; review a dry; pin a previous --wait; unpin a --wait; " +
    "removecluster a; delete a cli --wait",
  "a plan is complete while a failed rollout leaves objects of the previous Render":
    "app a; sleep 18; commit a:image; plan a:own",
  "a plan is complete for a chart without generated values whose base is not deployed":
    "app b helm; commit b:own polled; plan b:own",
  "a plan is complete while the Git host cannot list pull requests":
    "app a previews; sleep 18; host 500 20; plan a:own",
  "a pull request's plan is repeated after an outage, also if the clock is set back":
    "app a previews; sleep 18; network preview down 5; open 1; sleep 3; clock 3600; kill manager 1",
  "a pull request's plan is repeated when a restored Release has caught up":
    "app a previews; sleep 18; backup; open 1; sleep 40; network preview 404 45; sleep 8; commit a:image; sleep 20; restore",
  "an old ReplicaSet that a deleted Release left behind may be masked":
    "app b helm hook orphan; sleep 18; delete b cli; commit b:hook; sleep 18",
  "a plan traces the Secret values of a chart that follows an image": "app b helm secret tagged; plan b:override",
  "a plan does not list the removal of a child that does not exist yet": "app a set child; app b child; plan b:remove",
  "a set whose quota is used up reports no success": "app a set; quota 45; sleep 18; commit a:own; waitset a; sleep 40",
  "a queued fix replaces a revision whose failures have used up maxUnavailable":
    "app a parallel queue continue serial; plan a:image",
  "the deletion delay restarts when a cluster leaves while a rename waits for it":
    "app a secret parallel item queue serial; commit a:label; commit a:rename; sleep 18; narrow a",
  "an environment is created soon after its quota has room": "app a previews; sleep 18; quota 45; open 1; sleep 40",
  "a parent whose quota is used up reports no success": "app a set child; app b child; quota 45; sleep 18; waitroot",
  "a wait fails for a Release that has become unhealthy": "app a; sleep 40; crash a 45; sleep 18; wait a",
  "a wait fails for a set that has become unhealthy": "app a set; sleep 90; crash a-c2 45; sleep 30; waitset a",
  "a plan is incomplete while a quota rejects a child": "app a child; app b child; quota 45; plan b:extra",
  "a set's Release prunes once its parent has created the other children":
    "app a approval child; app b child; sleep 55; commit a:extra",
  "a canary that a user has repaired does not promote the broken image":
    "app a set; promote a; commit a:image; sleep 3; repair a-c1; sleep 40",
  "a version that crashes after its start is rolled back on the canary":
    "app a settling rollback; promote a; fail a crash",
  "a slow crash loop does not pass between its crashes": "app a approval settling; promote a; relapse a",
  "the wait for a hotfix succeeds if its Pods stay up": "app a settling; promote a; hotfix a own",
  "the wait for a hotfix fails if its Pods crash": "app a settling; promote a; hotfix a crash",
  "a Release whose image a user has replaced reports no success":
    "app a; sleep 40; commit a:image; sleep 3; repair a; sleep 18",
  "a set that awaits an approval holds no deletion of another application":
    "app a approval helm; app b c2; sleep 130; plan b:extra; plan b:extra",
  "a plan passes next to a broken application":
    "app a; app b; sleep 18; commit a:label; sleep 18; plan b:own; plan a:syntax",
  "a plan lists the wait for a paused dependency": "app a; app b depends; sleep 18; pause a; sleep 8; plan b:own",
  "a sync without a fetch approves nothing":
    "app a; sleep 8; manual a; commit a:own; sleep 8; sync a --no-fetch --wait",
  "a queue continues after the pin of a revision from before an edit of the steps":
    "app a queue; layout a; sleep 3; commit a:extra; wait a-c2 1; commit a:lib; layout a; narrow a; commit a:syntax; pinstep a 1 2 60",
  "a pinned step keeps the cluster that a replaced canary has left to it":
    "app a upto; pause a-c1; commit a:crash; unpause a-c1; pinstep a 2 2; commit a:own",
  "a skip that deploys nothing turns no earlier commit green":
    "app a approval; promote a; autoscale a; commit a:own; skip a 2",
  "the preview of a mutation shows the plain value that it replaces":
    "app b secret; sleep 8; mutate b config --wait; preview b config",
  "a dry run shows the changes that only wait for a dependency":
    "app a chart; app b depends; sleep 18; commit b:own; sleep 18; rollback b --wait; crd a user; rollback a; review b dry",
  "an unpin keeps a rollback after a commit to another input":
    "app a jsonnet hook; sleep 30; commit a:lib; sleep 30; rollback a; commit a; sleep 10; unpin a",
  "an unpin keeps a rollback": "app a; sleep 18; commit a:own; sleep 18; rollback a --wait; sleep 8; unpin a",
  "a canary passes its soak while it is scaled": "app a soak scaled; promote a; autoscale a",
  "a joining cluster gets the override that was written for it":
    "app a late three approval; promote a; override a c2; sleep 3; narrow a; sleep 8",
  "a rollback goes back one version after a commit to another cluster's folder":
    "app a folders settling; promote a; commit a:own; promote a; commit a:own; sleep 45; commit a:own:c1; promote a; undo a 2",
  "a rollback goes back one version after an edit of the steps":
    "app a set; promote a; commit a:own; promote a; layout a same; promote a; undo a 2",
  "a rollback of all steps installs nothing that awaits its first approval":
    "app a approval; sleep 30; commit a:own; sleep 1; rollbackset a",
  "a deleted Release is recreated after a rollback of the canary":
    "app a set; promote a; commit a:own; promote a; rollbackset a 1; sleep 8; drop a-c2; await",
  "a pinned Release that is deleted during an outage is recreated without its pin":
    "app a set; promote a; pin a-c1 applied; commit a:own; sleep 8; kill manager 5; drop a-c1; sleep 18",
  "a canary whose Release a user has edited promotes nothing":
    "app a set; promote a; edit a-c1; commit a:own; sleep 18",
  "a root succeeds and names its set that waits for approval":
    "app a approval child; app b child; sleep 30; rootdone; waitroot; promote a; commit a:own; sleep 8; rootdone; waitroot",
  "a later commit's repair of a child does not pass a wait for the root":
    "app a child; sleep 18; kill observer 20; commit a:syntax a:option; sleep 8; commit a:own; sleep 18; waitroot 1",
  "a later commit's repair of a set does not pass a wait for the root":
    "app a set child; app b child; promote a; commit a:image b:option; sleep 3; commit a:own; promote a; waitroot 1",
  "the rollback of a child does not pass a wait for the root":
    "app a child; sleep 18; commit a:image; sleep 3; rollback a; sleep 18; waitroot",
  "the rollback of a set does not pass a wait for the root":
    "app a set child; promote a; commit a:image; sleep 3; rollbackset a; sleep 18; waitroot",
  "an earlier commit stays pending until a cluster that was unreachable has caught up":
    "app a set parallel folders; sleep 70; network c1 down 45; commit a:own:c1; commit a:lib polled; wait a-c1",
  "an earlier commit stays pending until the set has updated a cluster that has returned":
    "app a parallel zoned; sleep 70; network c1 down 45; sleep 8; commit a:own:c1; commit a:lib; wait a-c1",
  "a wait and a status follow an optional ConfigMap to a set below a nested parent": `app a relay; sleep 30${
    "; relay a due".repeat(11)
  }`,
  "a commit to the shared base of a pinned Release has no successful status":
    "app a kustomize; app b; sleep 18; pin a latest; sleep 3; commit a:lib; commit b:own; sleep 8",
  "a status does not count an unmatched Release as updated":
    "app a set guarded; sleep 70; narrow a observe; sleep 40; commit a:own; sleep 18",
  "a status does not count a Release that leaves its set before its step":
    "app a approval queue staged settling; commit a:own; promote a; autoscale a; commit a:own; sleep 18; promote a 40; sleep 40; narrow a",
  "a broken neighbor in another namespace holds no deletion": "app a set neighbor; sleep 30; commit a:extra; sleep 30",
  "a deletion that a broken neighbor holds on the canary does not reach the next step":
    "app a set; app b kustomize; sleep 30; commit a:extra b:syntax; sleep 30",
  "later commits to other children do not fail a wait for the root":
    "app a child; app b child; app c approval child; sleep 30; commit a:own; sleep 8; commit b:own; sleep 3; commit c:own; sleep 18; waitroot 2 due",
  "an override counts although the clock was set back after the freeze":
    "app a; sleep 18; commit a:own; sleep 8; freeze c1 7200; clock 90; rollback a override; await",
  "the history names what a cluster got, if its step rolls back to a revision that was skipped":
    "app a hook rollback; sleep 70; override a c1; commit a:image; sleep 11; skip a 1 waive; sleep 8; option a; sleep 8",
  "a pinned step keeps a relabeled cluster, so the first step passes without it":
    "app a set; pinstep a 2 1 override; relabel c2 canary; commit a:own; sleep 40",
  "a sync reports the image that it has read, although the set then deploys another":
    "app a tagged parallel; sleep 8; tag a; sync a-c1 --no-fetch --wait",
  "a plan does not cover a chart version that arrives during it":
    "app a values; kill manager 20; commit a:crash; plan a:values",
  "an edit of the steps that moves no cluster does not stop a pinned set":
    "app a set; pinstep a 2 2 60; commit a:own; layout a same",
  "a set succeeds once it no longer selects the cluster that waited for a window":
    "app a implicit window zoned; sleep 30; narrow a",
  "the status of a commit covers a set that a later wave of the root creates":
    "app a helm configmap secret orphan traced set approval implicit upto queue tolerant guarded late settling child; app b oci kustomize configmap secret manual wave traced set approval soak checked prometheus proxied delayed labeled mapped child; drift a-c1; sleep 18; commit a:own b:own; sleep 3; wait a-c1; lift a; sleep 3; lift a; configmap a; sleep 1; drift a-c2; sleep 40",
  "a Release that a user deletes from its set does not wait for a set in a later wave":
    "app a kustomize sibling depends wave twin set upto soak prometheus proxied delayed zoned retain child; app b jsonnet generated secret manual correct wave traced neighbor set serial half where retain settling child; sleep 70; backup; sleep 3; option a; sleep 1; kill observer 1; sleep 3; pause a-c1; sleep 8; commit a:own a:option a:setting b:own; sync a-c2; sleep 8; commit b:extra b:option; sleep 40; clock 3600; sleep 3; option a; sleep 3; commit a:image b:own polled; review b-c1 dry; sleep 18; drop a-c2; sleep 1; rollback a-c1; commit a:own a:setting b:revert b:option; sleep 1",
  "a rollback runs the migration on a cluster whose first installation has failed":
    "app a kustomize unverified hook tagged depends annex previews traced set approval three upto soak gated queue rollback half zoned retain settling child; sleep 70; tag a; tag a; sleep 3; network hub slow 1; sleep 1; open 2; sleep 1; kill observer 45; sleep 1; host missing 45; sleep 8; host missing 45; sleep 1; backup; sleep 1; commit a:image a:option polled; sync a-c1 --wait; sleep 1; network c1 404 45; sleep 1; retire a-c1 --wait; tag a polled; sleep 18; waitroot",
  "a deleted Release keeps its objects until it is unpaused":
    "app a; app b child; sleep 18; pause a; pause b; delete a; remove b; sleep 8; confirm; sleep 40; unpause a --wait",
  "a removed child is deleted when it is unpaused":
    "app b child; sleep 18; pause b; remove b; sleep 8; confirm; sleep 40; unpause b --wait",
  "only the second step waits for its window": "app a stepwindow; sleep 75; commit a:own; sleep 30",
  "Pods restart with their configuration, as planned":
    "app a reloads; sleep 18; plan a:lib; sleep 18; plan a:extra; sleep 18",
  "Pods that mount their configuration restart on request":
    "app a kustomize reloads; sleep 18; plan a:lib; sleep 18; plan a:extra; sleep 18",
  "Pods return to their configuration in a rollback":
    "app a reloads; sleep 18; commit a:lib; sleep 18; rollback a; sleep 18",
  "the digest of a configuration survives a restore":
    "app a reloads; sleep 18; commit a:lib; sleep 18; backup; restore; sleep 40; commit a:extra; sleep 18",
  "a queue does not wait for the soak of a step that has kept a newer revision from its pin":
    "app a queue; commit a:own:c1; pinstep a 2 0; narrow a",
  "a Release that its set has dropped does not get the result of its step":
    "app a filed; commit a:own a:rename; commit a:own; wait a-a-c1 1",
  "a commit stays pending until an unpaused Release has it, although a newer one is queued":
    "app a three checked queue child; sleep 70; pause a-c2; plan a:option; sleep 18; sleep 8; option a; sleep 18",
  "a user can delete what a broken neighbor holds after a restore has lost the commits":
    "app a c2; app c sibling c2 neighbor; sleep 18; backup; commit a:extra; restore",
  "a failed Release that starts to observe has not recovered":
    "app a set; plan a:image; plan a:extra; narrow a observe; sleep 3",
  "a set whose new spec awaits a confirmation is planned with its current one":
    "app a set child; plan a:remove; plan a:own",
  "a plan says that a child whose removal awaits a confirmation gets no commit":
    "app a child; sleep 18; remove a; sleep 8; plan a:own; confirm; sleep 8",
  "a Release gets its objects from a set that was renamed twice": "app c shaped; reshape c renamed; reshape c releases",
  "a renamed set takes over, although an unrelated parent waits for it with children left to apply":
    "app a shaped child; app b wave child; app c child; reshape a renamed",
  "a live read that meets an outage changes only statuses":
    "app a followed; sleep 18; sleep 1; sleep 1; sleep 1; sleep 1; sleep 1; sleep 1; network c1 down 45; sleep 1",
  "a Release that only observes is Ready although a removed object remains":
    "app a set; sleep 70; narrow a observe; narrow a observe; commit a:extra; review a-c2",
  "a set that observes shows an image that another client has set":
    "app a; app b wave set; sleep 8; narrow b observe; repair b-c1",
  "a commit to the files of a child that does not exist yet has nothing to wait for":
    "app a child; app b child; commit b:syntax; commit b:own; waitroot 1",
  "a cluster is not unchanged while the supplier of its values is paused":
    "app b sibling; sleep 18; sibling b; commit b:setting",
  "the approval of a step without clusters covers no other revision":
    "app a approval late; commit a:lib; approve a 1; sleep 30; narrow a; sleep 30",
  "a plan names no Render for a chart with a lookup": "app a helm; sleep 18; lookup a; plan a:override",
  "a reinstallation needs no restart for its configuration": "app a reloads; delete a; commit a:lib",
  "a wait for an earlier commit warns while a mutation reapplies a crashing one":
    "app a; app b c2; commit a:crash polled; wait a 1; mutate b image --wait; mutate a env; wait a 1",
};

for (const [name, script] of Object.entries(SCRIPTS)) {
  Deno.test(name, async () => assertPassed(await runScript(parseScript(script))));
}
