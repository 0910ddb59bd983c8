import pLimit from "p-limit";
import { forgeOf, type StackConfig } from "../../core/config/agent-config.ts";
import { SourceError, tolerate } from "../../core/model/base/errors.ts";
import { SharedPool } from "../../core/model/base/shared-pool.ts";
import { type StatusFile, selectReportBranches } from "../../core/report/fleet/status-file.ts";
import type { ClockPort } from "../../ports/clock-port.ts";
import type { PullRequestPorts } from "../../ports/pull-request-ports.ts";
import type { StatusReaderPort } from "../../ports/status-reader-port.ts";
import { openProposalBranches } from "../git/branches/proposal-branch.ts";
import { openStatusReader } from "../git/branches/status-reader.ts";
import type { Authorship } from "../git/store/commit-writer.ts";
import { openForge } from "./connection.ts";

type Options = Parameters<typeof openProposalBranches>[2] & {
  /** The value of the variable that the forge's `tokenEnv` names. */
  readonly forgeToken: string | undefined;
};

/** Returns the commit author and the connection options for a top-level stack. */
type ReadSettings = () => { readonly authorship: Authorship; readonly options: Options };

/**
 * Lets a top-level stack and all its descendants share one forge client and one clone for pull
 * requests.
 */
export class PullRequestPool {
  readonly #pool = new SharedPool<PullRequestPorts>();

  /**
   * Returns the shared ports of the top-level stack `root`, or `undefined` if it has no forge.
   * Sends no request. The client and clone are closed once every caller has closed the
   * returned ports.
   */
  openSharedPorts(root: StackConfig, readSettings: ReadSettings): PullRequestPorts | undefined {
    const forgeConfig = forgeOf(root);
    if (forgeConfig === undefined) return undefined;
    // Changed settings need new ports.
    const key = JSON.stringify([root.name, root.source, root.reports, forgeConfig]);
    const { resource, leave } = this.#pool.join(key, () => {
      const { authorship, options } = readSettings();
      const forge = openForge(forgeConfig, { ...options, token: options.forgeToken });
      const branches = openProposalBranches(root.source, authorship, options);
      const reader = openStatusReader(root.source, options);
      return {
        forge,
        readStatusFiles: cacheStatusFiles(reader, options.clock),
        base: root.source,
        labels: forgeConfig.labels,
        branchOf: branches.branchOf,
        async close() {
          await Promise.all([forge.close(), branches.close(), reader.close()]);
        },
      };
    });
    return { ...resource, close: leave };
  }
}

const STATUS_FILES_MS = 300_000;

/** After a first success, an outage of Git leaves the last result in place. */
function cacheStatusFiles(
  reader: StatusReaderPort,
  clock: ClockPort,
): PullRequestPorts["readStatusFiles"] {
  const oneAtATime = pLimit(1);
  let known: { readonly files: readonly StatusFile[]; readonly untilMs: number } | undefined;
  return async () =>
    oneAtATime(async () => {
      if (known !== undefined && clock.now() < known.untilMs) return known.files;
      const read = reader.read({ prefix: "lockstep/", select: selectReportBranches });
      const reports = await (known ? read.catch(tolerate(SourceError)) : read);
      const files = reports?.flatMap((each) => (each.kind === "valid" ? each.file : []));
      known = { files: files ?? known?.files ?? [], untilMs: clock.now() + STATUS_FILES_MS };
      return known.files;
    });
}
