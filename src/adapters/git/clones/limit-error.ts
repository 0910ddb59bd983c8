import { SourceError } from "../../../core/model/base/errors.ts";

/** A clone does not fit the disk or the memory. Fetching the same again would not help. */
export class CloneLimitError extends SourceError {
  /** Whether the clone takes more space than was free for the download, perhaps for commits that are long gone. */
  readonly mayFitAfterClearing: boolean;

  constructor(message: string, mayFitAfterClearing = false) {
    super("too-large", message);
    this.mayFitAfterClearing = mayFitAfterClearing;
  }
}
