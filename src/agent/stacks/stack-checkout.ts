import type { StackConfig } from "../../core/config/agent-config.ts";
import { clusterSourcesOf } from "../../core/config/input-sources.ts";
import {
  findVersionToKeep,
  hasFloatingVersion,
} from "../../core/manifests/render/published-chart.ts";
import type { HelmSettings } from "../../core/manifests/render/settings.ts";
import { ClusterError, SourceError } from "../../core/model/base/errors.ts";
import type { Problem } from "../../core/model/base/problem.ts";
import { countText, shortCommit } from "../../core/model/base/text.ts";
import type { LoadFault } from "../../core/rollout/messages/prune.ts";
import {
  EMPTY_STORED_STATE,
  readStoredState,
  type StoredState,
} from "../../core/state/objects/state-config-map.ts";
import { parseLogins } from "../../core/state/records/stored-logins.ts";
import type { SourcePort } from "../../ports/source-port.ts";
import type { StackSetup } from "../runtime/setup.ts";
import type { CheckOutResult, Checkout } from "../source/checkout.ts";
import { InputSources } from "../source/input-sources.ts";
import { StackInputs } from "../source/inputs.ts";
import { ReleaseRenderer } from "../source/release-renderer.ts";
import { openSourceCache } from "../source/render/source-cache.ts";
import { type RenderableStack, StackRenderer } from "../source/stack-renderer.ts";
import { readStateObject } from "../state/store.ts";
import type { SecretCollector } from "./secrets.ts";

/** The checkout of a stack that does not run in this process. */
export class StackCheckout {
  readonly #setup: StackSetup;
  readonly #stack: StackConfig;
  readonly #tools: Pick<RenderableStack, "renderers" | "cache">;
  readonly #secrets: Pick<SecretCollector, "collect">;
  #hasUnpinned = false;
  #checkout: Checkout | undefined;
  #tip = "";
  #fault: LoadFault | undefined;
  #inputs: StackInputs | undefined;
  #lastWarning = "";

  constructor(setup: StackSetup, stack: StackConfig, secrets: Pick<SecretCollector, "collect">) {
    this.#setup = setup;
    this.#secrets = secrets;
    this.#stack = stack;
    this.#tools = { renderers: setup.openRenderers(stack), cache: openSourceCache() };
  }

  /** The checkout of the tip, if the last refresh could read it and found it valid. */
  get checkout(): Checkout | undefined {
    return this.#checkout;
  }

  /** Empty if it has never been read. */
  get tip(): string {
    return this.#tip;
  }

  /** Why the last refresh gave no checkout. */
  get fault(): LoadFault | undefined {
    return this.#fault;
  }

  invalidate(): void {
    this.#fault = undefined;
    this.#checkout = undefined;
  }

  /** @param commit Is read in place of the tip, after the fetch. */
  async refresh(openSource: () => SourcePort, commit = ""): Promise<void> {
    const previous = this.#checkout;
    this.invalidate();
    const previewContent = this.#setup.mergedCheckoutOf?.(this.#stack);
    if (previewContent !== undefined) {
      this.#checkout = { warnings: [], skippedInputs: [], unknownKinds: [], ...previewContent };
      this.#tip = previewContent.desired.revision;
      return;
    }
    try {
      const source = openSource();
      const fetched = await source.findTip();
      const tip = commit || fetched;
      this.#tip = tip;
      const isReusable =
        previous?.desired.revision === tip &&
        previous.unknownKinds.length === 0 &&
        clusterSourcesOf(this.#stack).length === 0 &&
        !this.#hasUnpinned &&
        !hasFloatingVersion(this.#stack.helm.chart);
      this.#checkout = isReusable ? previous : await this.#read(source, tip);
      this.#fault = this.#checkout === undefined ? "InvalidCommit" : undefined;
    } catch (error) {
      if (!(error instanceof ClusterError)) this.#fault = "UnreadableSource";
      if (!(error instanceof SourceError)) throw error;
      this.#warn(error.code, error.message);
    }
  }

  async #read(source: SourcePort, tip: string): Promise<Checkout | undefined> {
    let values: ReadonlySet<string> = new Set();
    const result = await this.#checkOut(source, tip, (secrets) => {
      values = new Set(secrets);
    });
    const manifests = result.ok ? result.value.desired.manifests : undefined;
    this.#secrets.collect(this.#stack.name, { values, manifests, watches: [] });
    if (!result.ok) {
      this.#warn("problem", describeProblems(tip, result.problems));
      return undefined;
    }
    this.#lastWarning = "";
    return result.value;
  }

  /** Checks out the tip at the Helm revision that the stack's leader would choose. */
  async #checkOut(
    source: SourcePort,
    tip: string,
    onSecrets: (values: readonly string[]) => void,
  ): Promise<CheckOutResult> {
    const config = this.#stack;
    const ports = { ...this.#setup.ports, cluster: this.#setup.clusterFor(config) };
    const setup = { ...this.#setup.idsOf(config), config, ports };
    const { cluster, clock, digest } = ports;
    const { stateId } = setup;
    this.#inputs ??= new StackInputs(setup);
    const { helm, ...resolved } = await new InputSources(config, cluster).read();
    const inputs = {
      ...resolved,
      helm: await withAppliedVersions(helm, config, this.#inputs),
      onSecrets,
      onUnpinned: () => {
        this.#hasUnpinned = true;
      },
    };
    const isUnmerged = this.#setup.isUnmerged === true;
    async function readState(): Promise<StoredState> {
      const live = await readStateObject(ports.agentCluster, stateId);
      return live === undefined ? EMPTY_STORED_STATE : readStoredState(live);
    }
    const logins = config.tenant && parseLogins((await readState()).logins);
    const { repositories = [] } = logins ?? {};
    const renderer = new StackRenderer(
      {
        ...this.#tools,
        ...(repositories.length > 0 && {
          renderers: this.#setup.openRenderers(config, { repositories }),
        }),
        config,
        source,
        cluster,
        stateId,
        scripts: ports.scripts,
        now: () => clock.now(),
      },
      isUnmerged ? { kind: "unmerged", inputs, digest } : { kind: "live", inputs },
    );
    if (isUnmerged) return renderer.render(tip);
    const releaseRenderer = new ReleaseRenderer(setup, {
      inputs: this.#inputs,
      readState,
      checkOut: async (...request) => renderer.render(...request),
    });
    return (await releaseRenderer.checkOutTip(tip, renderer.options)).result;
  }

  #warn(code: string, message: string): void {
    if (message !== this.#lastWarning) {
      this.#setup.ports.log.warn(message, { stack: this.#stack.name, code });
    }
    this.#lastWarning = message;
  }
}

/** A version range resolves to the version that the leader stored, or else through the chart repository. */
async function withAppliedVersions(
  helm: HelmSettings,
  { remotes }: StackConfig,
  inputs: StackInputs,
): Promise<HelmSettings> {
  const chart = hasFloatingVersion(helm.chart) ? helm.chart : undefined;
  if (chart === undefined && remotes.allowUnpinned !== true) return helm;
  const applied = await inputs.readAppliedHelm();
  const version = chart && findVersionToKeep(chart, applied?.chart);
  return { ...helm, unpinned: applied?.unpinned, ...(version && { chart: { ...chart, version } }) };
}

/** Describes only the first error, because the stack's own leader reports them all. */
function describeProblems(tip: string, [first, ...otherProblems]: readonly Problem[]): string {
  const suffix =
    otherProblems.length === 0 ? "" : `; and ${countText(otherProblems.length, "more error")}`;
  return `commit ${shortCommit(tip)} is invalid: ${first?.where}: ${first?.what}${suffix}`;
}
