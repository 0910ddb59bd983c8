const TRAILER = /^Lockstep-Report: .*$/gm;

/** Merges the commit messages of several stacks into one: their subjects, then their trailers. */
export function joinReportMessages(messages: readonly string[]): string {
  if (messages.length <= 1) return messages.join("");
  const subjects = messages.map((each) => `- ${each.slice(0, each.indexOf("\n"))}`);
  const trailers = messages.flatMap((each) => each.match(TRAILER) ?? []);
  // The subject of a commit to the rollout history starts with "Record".
  const hasNoRolloutRecords = !subjects.some((each) => each.startsWith("- Record "));
  return `${hasNoRolloutRecords ? "Drift reports" : "Reports"} of ${messages.length} stacks\n\n${subjects.join("\n")}\n\n${trailers.join("\n")}\n`;
}

/** The message of the commit that deletes the report of a removed child. */
export function removedReportMessage(location: {
  readonly cluster: string;
  readonly stack: string;
}): string {
  const { cluster, stack } = location;
  return `Remove the report of ${stack} on ${cluster}\n\nThe stack was removed.\n\nLockstep-Report: ${cluster}/${stack}\n`;
}

export function statusFileMessage(cluster: string, stack: string): string {
  return `Record the status of ${stack} on ${cluster}\n\nLockstep-Report: ${cluster}/${stack}\n`;
}
