/** Converts the files that users supply to text. Every reader of such a file goes through this module. @module */
export { decodeText, describeReadError, includesBytes, isUtf16, TextError, tryDecodeText } from "./decode.ts";
export { readFileStart, readTextFile, readTextFileSync, readTextStream } from "./read.ts";
