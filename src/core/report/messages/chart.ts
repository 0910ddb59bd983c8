import type { ChartStatus } from "../../state/status/status-document.ts";

/** Describes a chart from a Helm or OCI repository: `podinfo 6.5.0 from https://charts.example, following 6.x`. */
export function describeChart({ repository, name, version, range, pending }: ChartStatus): string {
  return [
    `${name}${version === "" ? "" : ` ${version}`} from ${repository}`,
    range === undefined ? "" : `, following ${range}`,
    pending === undefined ? "" : `; ${pending} is not active`,
  ].join("");
}
