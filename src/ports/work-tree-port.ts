import type { SourcePort } from "./source-port.ts";

/** The user's working tree. */
export interface WorkTreePort {
  /** The path to show in messages. */
  readonly folder: string;
  /**
   * The text of a file, by path from the root. `undefined` if it is missing, a symlink or not UTF-8
   * text.
   */
  readonly read: (path: string) => Promise<string | undefined>;
  /** Opens the current files as the source of a stack at this path. */
  readonly openSource: (stackPath: string) => SourcePort;
  /** Atomically replaces the text of an existing file. */
  readonly write: (path: string, text: string) => Promise<void>;
}
