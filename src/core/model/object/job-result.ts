/** The outcome of a finished Job. */
export interface JobResult {
  /** A prefix of the hash of the desired object that the Job ran with. */
  readonly desiredHash: string;
  readonly outcome: "complete" | "failed";
}
