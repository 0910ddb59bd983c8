import {
  renderStatusFile,
  type StatusFile,
  statusFilePath,
} from "../../../src/core/report/fleet/status-file.ts";

/** The report of a cluster on which the stack `apps` and its children run `commit`, healthy. */
export function statusFile(
  cluster: string,
  commit: string,
  changes = {},
  children = [{}],
): StatusFile {
  const writtenAt = new Date().toISOString();
  const healthy = { commit, verdict: "in-sync", versions: [], drifted: 0 };
  const versions = [{ id: "Deployment.apps/web/web", running: ["1.4.0"], wanted: "1.4.0" }];
  return {
    version: 1,
    cluster,
    labels: {},
    stack: "apps",
    writtenAt,
    nextWriteSeconds: 3_600,
    stacks: [
      { ...healthy, name: "apps" },
      ...children.map((each) => ({ ...healthy, name: "web", parent: "apps", versions, ...each })),
    ],
    commits: [{ commit, fetchedAt: writtenAt, healthy: { from: writtenAt, to: writtenAt } }],
    ...changes,
  };
}

/** The arguments of `commitFiles` that push a report. */
export function statusCommit(file: StatusFile, text = renderStatusFile(file)) {
  const branch = `lockstep/${file.cluster}/${file.stack}`;
  return { branch, files: { [statusFilePath(file)]: text } };
}
