import { forgeOf, type StackConfig } from "../../core/config/agent-config.ts";
import type { PullRequestPorts } from "../../ports/pull-request-ports.ts";
import { openProposalBranches } from "../git/branches/proposal-branch.ts";
import type { Authorship } from "../git/store/commit-writer.ts";
import { openForge } from "./connection.ts";

type Options = Parameters<typeof openProposalBranches>[2] & {
  /** The value of the variable that the forge's `tokenEnv` names. */
  readonly forgeToken: string | undefined;
};

/** Returns the commit author and the connection options for a top-level stack. */
type ReadSettings = () => { readonly authorship: Authorship; readonly options: Options };

interface SharedPorts {
  /** The settings that the ports were opened with, as JSON. Changed settings need new ports. */
  readonly settings: string;
  readonly ports: PullRequestPorts;
  /** The number of callers that have not closed the ports yet. */
  openCount: number;
}

/**
 * Lets a top-level stack and all its descendants share one forge client and one clone for pull
 * requests.
 */
export class PullRequestPool {
  readonly #portsByRootName = new Map<string, SharedPorts>();

  /**
   * Returns the shared ports of the top-level stack `root`, or `undefined` if it has no forge.
   * Sends no request. The client and clone are closed once every caller has closed the
   * returned ports.
   */
  openSharedPorts(root: StackConfig, readSettings: ReadSettings): PullRequestPorts | undefined {
    const forgeConfig = forgeOf(root);
    if (forgeConfig === undefined) return undefined;
    const settings = JSON.stringify([root.source, root.reports, forgeConfig]);
    let shared = this.#portsByRootName.get(root.name);
    if (shared?.settings !== settings) {
      const { authorship, options } = readSettings();
      const forge = openForge(forgeConfig, { ...options, token: options.forgeToken });
      const branches = openProposalBranches(root.source, authorship, options);
      const ports: PullRequestPorts = {
        forge,
        base: root.source,
        labels: forgeConfig.labels,
        branchOf: branches.branchOf,
        async close() {
          await Promise.all([forge.close(), branches.close()]);
        },
      };
      shared = { settings, ports, openCount: 0 };
      this.#portsByRootName.set(root.name, shared);
    }
    return this.#openHandle(root.name, shared);
  }

  #openHandle(rootName: string, shared: SharedPorts): PullRequestPorts {
    let isClosed = false;
    shared.openCount += 1;
    return {
      ...shared.ports,
      close: async () => {
        if (isClosed) return;
        isClosed = true;
        shared.openCount -= 1;
        if (shared.openCount > 0) return;
        if (this.#portsByRootName.get(rootName) === shared) this.#portsByRootName.delete(rootName);
        await shared.ports.close();
      },
    };
  }
}
