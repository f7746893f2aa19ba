/** Rewords controller messages for the UI. Their original text mentions CLI commands and spec fields. @module */

const PIN_QUEUED = "choose Pin queued, and then Unpin";

/**
 * Maps phrases in controller messages to the UI's wording. The phrases are matched by pattern, because messages are
 * stored as plain text. Do not replace a field path if the user has to edit that field. Do not replace a command if the
 * UI has no button for it.
 */
const PHRASES: [RegExp, string][] = [
  [/: spec\.suspend is true| by spec\.suspend; convoy unpause \S+( -n \S+)? ends that| by convoy suspend/g, ""],
  [/is suspended \(spec\.suspend\)/g, "is paused"],
  [/^spec\.suspend is true/g, "it is paused"],
  [/spec\.observeOnly is true/g, "the Release only observes"],
  [/spec\.syncPolicy is Manual/g, "the Release is synced manually"],
  [/spec\.dependsOn waits for/g, "it waits for"],
  [/spec\.desiredState is Retired; run convoy resume/g, "the Release is retired. Resume it"],
  [/spec\.maxPrune: (\S+) allows/g, "the prune limit of $1 allows"],
  [/spec\.prune is false/g, "pruning is off"],
  [/run "convoy sync \S+ --confirm-prune[^"]*"/g, "confirm the prune"],
  [/run "convoy resume [^"]+"/g, "resume the Release"],
  [/until "convoy unpause releaseset\/[^"]+"/g, "until the ReleaseSet is unpaused"],
  [/until "convoy unpause [^"/]+"/g, "until it is unpaused"],
  [/until "convoy resume( [^"]+)?"/g, "until you choose Resume"],
  [/exceed spec\.maxPrune/g, "exceed the prune limit"],
  [/for "convoy sync (\S+ )?--confirm-prune[^"]*"/g, "for a confirmation"],
  [/\brun convoy restart\b/g, "choose Restart"],
  [/\bconvoy sync runs it again/g, "a sync runs it again"],
  [/Review it with "convoy diff [^"]+", and deploy it with "convoy sync [^"]+"/g, "Review and deploy it with a sync"],
  [/name it with convoy unpin \S+ --revision FIX( -n [\w-]+)?/g, "name it as the fix"],
  [/\bRender sha256-[0-9a-f]+ of /g, "version "],
  [/ \(Render sha256-[0-9a-f]+\)/g, ""],
  [/\bthe Render (?=sha256-)/g, "version "],
  [/\b([Aa]) new Render of\b/g, "$1 change to"],
  [/\b(new|earlier|successful|another|stored|active|pending|no) Render\b/g, "$1 version"],
  [/\bThe Render has\b/g, "The manifests have"],
  [/\b(from|with|in|match|matches) the [Rr]ender\b/g, "$1 the manifests"],
  // The messages of a ReleaseSet.
  [/run convoy approve --skip/g, "choose Skip"],
  [/run convoy pin releaseset\/.*?, and then convoy unpin \S+ --step [\w.-]*\w( -n [\w-]+)?/g, PIN_QUEUED],
  [/pin the step to revision \w+ and then unpin it/g, PIN_QUEUED],
  [/run convoy unpin releaseset\/\S+ --step \S+ --revision \w+( -n [\w-]+)?/g, "choose Name as fix"],
  [/(?<=no further fix, )run "convoy unpin releaseset\/[^"]+"/g, "select it below as the version with the fix"],
  [/\bnewest revision, [0-9a-f]{12} \((.+?)\),(?= still| may| will)/g, "newest version, $1,"],
  [/convoy rollback releaseset\/\S+ --step \d+( -n [\w-]+)?/g, "Roll back"],
  [/pin one from convoy history, or run convoy unpin/g, "choose Unpin, or roll back from History"],
  [/convoy unpin(?= ends)/g, "Unpin"],
  [/convoy sync(?= tries)/g, "Sync"],
  [/(?<=aiting for )convoy sync/g, "a manual sync"],
  [/convoy status shows why/g, "their Releases show why"],
  [/(?:suspended|paused) by spec\.suspend/g, "paused"],
  [/ \(onChange: Queue\)/g, ""],
  [/window in spec\.strategy\.\S*windows/g, "deployment window"],
];

/**
 * Matches a revision (`main@sha1:HASH`) or the name of a Render object (`sha256-HASH`), which the UI shows in a shorter
 * form. The capture group makes `split` keep the match. A Render's name after `--revision` is not matched, so that the
 * user can still copy and run the suggested command.
 */
const REFERENCE = /((?:\b[\w./+-]{1,255}@)?\bsha\d+:[0-9a-f]+|(?<!--revision )\bsha256-[0-9a-f]+)/;

/** Rewords a message and splits it. The parts with an odd index are revisions or names of Renders. */
export function splitAtReferences(text: string): string[] {
  return reword(text).split(REFERENCE);
}

/** Replaces each ID of a ReleaseSet revision (12 hex digits) with `rename(id)`, unless that returns undefined. */
export function renameRevisions(text: string, rename: (id: string) => string | undefined): string {
  return text.replace(/\b(?:[Rr]evision )?([0-9a-f]{12})\b/g, (match, id) => rename(id) ?? match);
}

function reword(text: string): string {
  const plain = PHRASES.reduce((result, [phrase, words]) => result.replace(phrase, words), text);
  return plain[0] === text[0] ? plain : plain.charAt(0).toUpperCase() + plain.slice(1);
}
