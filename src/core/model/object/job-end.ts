/** The outcome of a finished Job. */
export interface JobEnd {
  /** A prefix of the hash of the desired object that the Job ran with. */
  readonly desiredHash: string;
  readonly outcome: "complete" | "failed";
}
