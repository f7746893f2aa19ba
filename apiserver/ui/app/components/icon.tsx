/** Decorative line icons on a 16 by 16 grid. @module */
import type { JSX } from "preact";

const RING = "M8 1.75a6.25 6.25 0 1 0 0 12.5 6.25 6.25 0 0 0 0-12.5";

const PATHS = {
  ok: "m3.5 8.5 3 3 6-7",
  bad: "m4 4 8 8m0-8-8 8",
  warn: "M8 2 14.5 13.5h-13zM8 6.5v3m0 2v.01",
  progress: "M13 8a5 5 0 1 1-1.6-3.7M12 1.5v3.2H8.8",
  paused: "M5.5 3.5v9m5-9v9",
  unknown: "M5.5 5.8a2.5 2.5 0 1 1 3.7 2.2C8.4 8.5 8 9 8 10m0 2.8v.01",
  stale: `${RING}M8 4.5V8l2.3 1.5`,
  search: "M7 2.5a4.5 4.5 0 1 0 0 9 4.5 4.5 0 0 0 0-9m3.3 7.8L14 14",
  lock: "M3.5 7.5h9v6h-9zm2 0V5a2.5 2.5 0 0 1 5 0v2.5",
  empty: "M2 9l2-6h8l2 6v4H2zm0 0h3.5l1 1.5h3l1-1.5H14",
  offline: `${RING}M3.6 3.6l8.8 8.8`,
  theme: `${RING}v12.5M8 5h5.3M8 8h6M8 11h5.3`,
  exit: "M6.5 2.5h-4v11h4M10 5l3 3-3 3m3-3H6",
  external: "M7 3.5H3v9.5h9.5V9M9.5 2.5h4v4m0-4L7.5 8.5",
  maximize: "M9.5 2.5h4v4m0-4L9 7m-2.5 6.5h-4v-4m0 4L7 9",
  restore: "M13.5 6.5h-4v-4m0 4L14 2M2.5 9.5h4v4m0-4L2 14",
  pod: "M8 1.8l5.5 3v6.4l-5.5 3-5.5-3V4.8zM2.5 4.8 8 8l5.5-3.2M8 8v6.2",
  replicas: "M5.5 5.5h8v8h-8zm-3 5v-8h8",
  job: "M4.5 2.8v10.4L13 8z",
  network: `${RING}M1.8 8h12.4M8 1.8c-3.4 3.4-3.4 9 0 12.4 3.4-3.4 3.4-9 0-12.4`,
  file: "M3.5 2h6l3 3v9h-9zM6 8h4m-4 3h4",
  folder: "M2 3.5h4.5L8 5.5h6V13H2z",
  volume: "M3 4c0-2.6 10-2.6 10 0v8c0 2.6-10 2.6-10 0zm0 0c0 2.6 10 2.6 10 0",
  user: "M8 2.5a2.5 2.5 0 1 0 0 5 2.5 2.5 0 0 0 0-5M3 13.5c0-4.6 10-4.6 10 0",
  object: "M8 1.8 14.2 8 8 14.2 1.8 8z",
  trash: "M2.5 4.5h11M6 4.5v-2h4v2m-6 0 .5 9h7l.5-9",
  Fleet: "M2.5 2.5h4v4h-4zm7 0h4v4h-4zm-7 7h4v4h-4zm7 0h4v4h-4z",
  ReleaseSets: "M8 2l6 3-6 3-6-3zM2 8l6 3 6-3M2 11l6 3 6-3",
  Plans: "M3.5 2h6l3 3v9h-9zM6 7h4M8 5v4m-2 2.5h4",
  Clusters: "M2.5 2.5h11v4.5h-11zm0 6.5h11v4.5h-11zM5 4.75v.01m0 6.49v.01",
  Sources: "M4.5 2v8.5m0 0a1.75 1.75 0 1 0 .01 0M11.5 3a1.75 1.75 0 1 0 .01 0m0 3.5c0 3-7 1.5-7 4",
};

export type IconName = keyof typeof PATHS;

export function Icon({ name }: { name: IconName }): JSX.Element {
  return (
    <svg class="icon" viewBox="0 0 16 16" aria-hidden="true">
      <path d={PATHS[name]} />
    </svg>
  );
}
