/** The page of a ReleaseSet. @module */
import { SetSubtitle } from "./application_state.tsx";
import type { JSX } from "preact";
import type { ReleaseSet } from "../../../../../shared/api/mod.ts";
import { useObject, useStale } from "../../api/hooks.ts";
import { RELEASE_SETS } from "../../api/resources.ts";
import { PageHeader } from "../../components/mod.ts";
import { ActionButtons, ActionDialogs } from "../actions/action_bar.tsx";
import { Events } from "../common/events.tsx";
import { type ObjectKey, ObjectPage, Tabs } from "../common/layout.tsx";
import { ReleaseList } from "../common/release_list.tsx";
import { SET_LABEL, useFleetReleases } from "../../fleet/applications.ts";
import { History } from "./history.tsx";
import { Overview } from "./overview.tsx";
import { CurrentSet } from "./review.tsx";
import { selectActions } from "./set_action.ts";
import { listSetActions } from "./set_actions.ts";
import { StaleBanner } from "./stale_banner.tsx";

export function ReleaseSetPage({ namespace, name }: ObjectKey): JSX.Element {
  const labelSelector = `${SET_LABEL}=${name}`;
  const { data: releases } = useFleetReleases(namespace, useStale(namespace), labelSelector);
  return (
    <ObjectPage name={name} value={useObject<ReleaseSet>(RELEASE_SETS, namespace, name)}>
      {(set) => {
        const actions = listSetActions(set, Date.now());
        return (
          <CurrentSet.Provider value={set}>
            <ActionDialogs actions={actions}>
              <PageHeader title={name} subtitle={<SetSubtitle set={set} releases={releases} />}>
                <ActionButtons actions={selectActions(actions, "header")} />
              </PageHeader>
              <StaleBanner namespace={namespace} />
              <Tabs
                tabs={{
                  Overview: () => <Overview set={set} releases={releases} actions={actions} />,
                  History: () => <History set={set} actions={actions} />,
                  Releases: () => <ReleaseList namespace={namespace} labelSelector={labelSelector} />,
                  Events: () => <Events kind="ReleaseSet" namespace={namespace} name={name} />,
                }}
              />
            </ActionDialogs>
          </CurrentSet.Provider>
        );
      }}
    </ObjectPage>
  );
}
