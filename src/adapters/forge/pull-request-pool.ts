import { forgeOf, type StackConfig } from "../../core/config/agent-config.ts";
import type { PullRequestPorts } from "../../ports/pull-request-ports.ts";
import { openProposalBranches } from "../git/branches/proposal-branch.ts";
import type { Authorship } from "../git/signing/commit-signer.ts";
import { openForge } from "./connection.ts";

type Options = Parameters<typeof openProposalBranches>[2] & {
  /** The value of the variable that the forge's `tokenEnv` names. */
  readonly forgeToken: string | undefined;
};

/** Reads the author of commits and the environment for a configured stack. */
type ReadSettings = () => { readonly authorship: Authorship; readonly options: Options };

interface Shared {
  readonly settings: string;
  readonly ports: PullRequestPorts;
  userCount: number;
}

/** Gives a configured stack and all stacks below it one forge client and one clone. */
export class PullRequestPool {
  readonly #byRoot = new Map<string, Shared>();

  /**
   * The ports of the family of `root`, or `undefined` if it has no forge. Sends no request. Closing
   * them leaves the pool.
   */
  join(root: StackConfig, readSettings: ReadSettings): PullRequestPorts | undefined {
    const forge = forgeOf(root);
    if (forge === undefined) return undefined;
    const settings = JSON.stringify([root.source, root.reports, forge]);
    let shared = this.#byRoot.get(root.name);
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
      this.#byRoot.set(root.name, shared);
    }
    return this.#use(root.name, shared);
  }

  #use(rootName: string, shared: Shared): PullRequestPorts {
    let isClosed = false;
    shared.userCount += 1;
    return {
      ...shared.ports,
      close: async () => {
        if (isClosed) return;
        isClosed = true;
        shared.userCount -= 1;
        if (shared.userCount > 0) return;
        if (this.#byRoot.get(rootName) === shared) this.#byRoot.delete(rootName);
        await shared.ports.close();
      },
    };
  }
}
