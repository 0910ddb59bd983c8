import { forgeOf, type StackConfig } from "../../core/config/agent-config.ts";
import type { PullRequestPorts } from "../../ports/pull-request-ports.ts";
import { openProposalBranches } from "../git/branches/proposal-branch.ts";
import type { Authorship } from "../git/signing/commit-signer.ts";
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
  userCount: number;
}

/**
 * Lets a top-level stack and all its descendants share one forge client and one clone for pull
 * requests.
 */
export class PullRequestPool {
  readonly #portsByRootName = new Map<string, SharedPorts>();

  /**
   * Returns the shared ports of the top-level stack `root`, or `undefined` if it has no forge.
   * Sends no request. The client and clone are closed when their last user closes the returned
   * ports.
   */
  join(root: StackConfig, readSettings: ReadSettings): PullRequestPorts | undefined {
    const forge = forgeOf(root);
    if (forge === undefined) return undefined;
    const settings = JSON.stringify([root.source, root.reports, forge]);
    let shared = this.#portsByRootName.get(root.name);
    if (shared?.settings !== settings) {
      const { authorship, options } = readSettings();
      const api = openForge(forge, { ...options, token: options.forgeToken });
      const branches = openProposalBranches(root.source, authorship, options);
      const ports: PullRequestPorts = {
        forge: api,
        base: root.source,
        labels: forge.labels,
        branchOf: branches.branchOf,
        async close() {
          await Promise.all([api.close(), branches.close()]);
        },
      };
      shared = { settings, ports, userCount: 0 };
      this.#portsByRootName.set(root.name, shared);
    }
    return this.#addUser(root.name, shared);
  }

  #addUser(rootName: string, shared: SharedPorts): PullRequestPorts {
    let isClosed = false;
    shared.userCount += 1;
    return {
      ...shared.ports,
      close: async () => {
        if (isClosed) return;
        isClosed = true;
        shared.userCount -= 1;
        if (shared.userCount > 0) return;
        if (this.#portsByRootName.get(rootName) === shared) this.#portsByRootName.delete(rootName);
        await shared.ports.close();
      },
    };
  }
}
