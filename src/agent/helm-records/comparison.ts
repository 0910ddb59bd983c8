import { RenderError } from "../../core/manifests/render/error.ts";
import { ClusterError, tolerate } from "../../core/model/base/errors.ts";
import { isJsonEqual, objectAt, textAt } from "../../core/model/object/json.ts";
import { isStoredAs } from "../../core/plan/desired/live-match.ts";
import type { StackSetup } from "../runtime/setup.ts";
import { decodeRelease, listRecords, recordLocationOf } from "../source/release/helm-storage.ts";
import type { SourceTracker } from "../target/tracker.ts";
import { readChart } from "./release.ts";

/**
 * Whether Helm's deployed record has the chart version and values of a commit. `undefined` if there is no
 * record to compare. @throws {ClusterError | SourceError}
 */
export async function matchesRecord(
  { config, ports }: StackSetup,
  source: SourceTracker,
  commit: string,
): Promise<boolean | undefined> {
  const listing = listRecords(ports.cluster, recordLocationOf(config), "current");
  const records = await listing.catch(tolerate(ClusterError, "forbidden"));
  const deployed = records?.find(({ status }) => status === "deployed");
  const release = deployed && decodeRelease(deployed);
  const own = release && (await readChart(source, commit, ports.digest).catch(unlessRenderError));
  if (own === undefined) return undefined;
  // Flux appends a commit or a counter to the version.
  const [version, recordedVersion] = [own.chart, objectAt(release, "chart")].map(
    (chart) => textAt(chart, "metadata", "version")?.split("+")[0],
  );
  return (
    version === recordedVersion &&
    isJsonEqual(own.config, objectAt(release, "config") ?? {}) &&
    // Helm adds the values of subcharts to the chart's own.
    isStoredAs(objectAt(own.chart, "values") ?? {}, objectAt(release, "chart", "values"))
  );
}

/** A stack with several charts has no record of its own. */
function unlessRenderError(error: unknown): undefined {
  if (!(error instanceof RenderError)) throw error;
  return undefined;
}
