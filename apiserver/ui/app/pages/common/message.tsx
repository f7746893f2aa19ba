/** Shows the message of a controller with local times and short hashes. @module */
import type { JSX } from "preact";
import { formatLocalTime, shortenHashes, TIMESTAMP } from "./format.ts";

/**
 * Shows a message with local times and short hashes.
 * @param keepsDigests shows the digests of images and charts in full, because fixing a failure may need them
 */
export function Message(
  { text = "", keepsDigests }: { text: string | undefined; keepsDigests?: boolean },
): JSX.Element {
  return (
    <>
      {shortenHashes(text, keepsDigests).split(TIMESTAMP).map((part, index) =>
        index % 2 === 0 ? part : <time key={index} dateTime={part} title={part}>{formatLocalTime(part)}</time>
      )}
    </>
  );
}
