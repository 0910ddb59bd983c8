/** The reasons why the embedded cluster cannot start or continue. These codes are stable. */
export type EmbeddedErrorCode =
  /** The state file is corrupt, other than by an interrupted last write. */
  | "state-damaged"
  /** The state file has the format of an earlier version. */
  | "state-older"
  /** The state file has the format of a later version. */
  | "state-newer"
  | "folder-not-writable"
  /** Another running process has locked the folder. */
  | "in-use"
  /** Another program listens on the port. */
  | "port-in-use"
  /** The process may not bind a port below 1024. */
  | "port-forbidden"
  /** The address does not exist on this machine, or is not a loopback address. */
  | "no-such-address";

/**
 * An error that the user can fix, such as a port in use or an unwritable folder. `message` is one
 * sentence that includes the user's next step.
 */
export class EmbeddedError extends Error {
  override readonly name = "EmbeddedError";
  readonly code: EmbeddedErrorCode;

  constructor(code: EmbeddedErrorCode, message: string, cause?: unknown) {
    super(message, { cause });
    this.code = code;
  }
}
