import { dequal } from "dequal";
import { appliedSettingsKey } from "../../core/children/settings/record.ts";
import { SourceError, tolerate } from "../../core/model/base/errors.ts";
import type { StoredState } from "../../core/state/objects/state-config-map.ts";
import { parseRollouts } from "../../core/state/records/rollout-history.ts";
import { parseLogins, type StoredLogins } from "../../core/state/records/stored-logins.ts";
import type { StackSetup } from "../runtime/setup.ts";
import type { StateStore } from "../state/store.ts";
import type { checkOut } from "./checkout.ts";
import type { StackInputs } from "./inputs.ts";
import { StackRenderer, toRenderable } from "./stack-renderer.ts";

const RETRY_MS = 30_000;

interface Deps {
  readonly state: Pick<StateStore, "read" | "write">;
  readonly inputs: Pick<StackInputs, "find">;
  readonly checkOut: typeof checkOut;
}

/**
 * Finds the unlisted repositories for which a tenant keeps the agent's credentials. They are those that its
 * revision used before such credentials were limited, and each later revision can only reduce them. A cached
 * build opens no repository, so each running revision is rendered once more to see which it uses.
 */
export class LoginRetention {
  readonly #setup: StackSetup;
  readonly #deps: Deps;
  /** Only the leader stores it. */
  #latest: StoredLogins | undefined;
  #retryAtMs = 0;

  constructor(setup: StackSetup, deps: Deps) {
    this.#setup = setup;
    this.#deps = deps;
  }

  /** Updates `setup.logins`. Call it before a render. @throws {ClusterError} */
  async review(): Promise<void> {
    const { config, logins } = this.#setup;
    if (config.tenant === undefined || config.parent?.isRemoved === true) return;
    const { content } = await this.#deps.state.read();
    const stored = parseLogins(content.logins);
    if (stored === undefined) return;
    const isFixed = stored.repositories?.length === 0 || config.parent?.invalid !== undefined;
    const next = isFixed ? stored : await this.#follow(stored, content);
    const { repositories = [] } = next;
    const retained = repositories.length === 0 ? undefined : { repositories };
    if (!dequal(retained, logins.retained)) logins.retained = retained;
    if (dequal(next, stored)) return;
    await this.#deps.state.write(() => ({ logins: JSON.stringify(next) }));
  }

  async #follow(stored: StoredLogins, state: StoredState): Promise<StoredLogins> {
    const { ports } = this.#setup;
    const { repositories } = stored;
    const inputsId = parseRollouts(state.rollouts)[0]?.inputs;
    const at = [state.revision, inputsId, state.target].join(" ");
    if (repositories !== undefined && stored.at === at) {
      this.#latest = stored;
      return stored;
    }
    if (repositories === undefined && ![state.revision, at].includes(stored.at)) {
      return { at, repositories: [] };
    }
    if (this.#latest?.at !== at && ports.clock.now() >= this.#retryAtMs) {
      const used = await this.#findUsed(state, inputsId, repositories).catch(tolerate(SourceError));
      if (used === undefined) this.#retryAtMs = ports.clock.now() + RETRY_MS;
      else this.#latest = { at, repositories: used };
    }
    if (this.#latest?.at === at) return this.#latest;
    return repositories === undefined ? { at } : stored;
  }

  /**
   * Renders the running revision, with nothing that its declaration has changed since.
   * @param allowed `undefined` for the revision that ran without a limit.
   */
  async #findUsed(
    { revision, target }: StoredState,
    inputsId: string | undefined,
    allowed: readonly string[] | undefined,
  ): Promise<readonly string[]> {
    const { config, openRenderers } = this.#setup;
    const hasMoved = target !== undefined && target !== appliedSettingsKey(config);
    const inputs = hasMoved ? undefined : await this.#deps.inputs.find(inputsId);
    if (inputs === undefined) return allowed ?? [];
    const used = new Set<string>();
    const renderers = openRenderers(config, { repositories: allowed ?? "all", used });
    const stack = { ...toRenderable(this.#setup), renderers };
    const { options } = new StackRenderer(stack, { kind: "live", inputs });
    const result = await this.#deps.checkOut(revision, options);
    // A download that failed may have named further repositories.
    const isComplete = result.ok || result.retryAtMs === undefined;
    return isComplete || allowed === undefined ? [...used].toSorted() : allowed;
  }
}
