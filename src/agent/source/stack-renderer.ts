import type { AccessPolicy } from "../../core/config/access/policy.ts";
import type { StackConfig } from "../../core/config/agent-config.ts";
import { findWithheldInputs } from "../../core/config/withheld-texts.ts";
import { withPlaceholders } from "../../core/manifests/inputs/placeholders.ts";
import { holdsSecret } from "../../core/manifests/inputs/secret-fields.ts";
import type { Manifest, ScopeOf } from "../../core/manifests/manifest.ts";
import type { Digest } from "../../core/model/base/digest.ts";
import { kindKey, type ObjectId, objectKey, parseKind } from "../../core/model/object/object-id.ts";
import type { ClusterPort } from "../../ports/cluster-port.ts";
import type { Renderer } from "../../ports/renderer.ts";
import type { ScriptPort } from "../../ports/script-port.ts";
import type { StackSetup } from "../runtime/setup.ts";
import {
  type CheckOutOptions,
  type CheckOutResult,
  checkOut,
  checkOutSettingsOf,
  readManifests,
} from "./checkout.ts";
import type { InputOptions } from "./inputs.ts";
import { Lookups } from "./release/lookups.ts";
import type { RenderSource } from "./render/selection-options.ts";
import { openSourceCache, type SourceCache } from "./render/source-cache.ts";
import { resolveFromStates } from "./resolved-inputs.ts";

/** A stack's settings, and what its renders read. */
export interface RenderableStack {
  readonly config: StackConfig;
  readonly source: RenderSource;
  readonly renderers: readonly Renderer[];
  readonly scripts: ScriptPort;
  readonly cache: SourceCache;
  readonly now: () => number;
  /** Without it, charts see Helm's built-in APIs, and the scope of a kind is inferred from the manifests. */
  readonly cluster?: Pick<ClusterPort, "readCapabilities"> & {
    findKind(
      kind: Pick<ObjectId, "group" | "kind">,
    ): Promise<{ isNamespaced: boolean } | undefined>;
  };
  /** Absent when one stack reads another's manifests. */
  readonly policy?: AccessPolicy | undefined;
  readonly stateId?: ObjectId;
}

type ChooseRelease = InputOptions["release"];

export type RenderInputs = Partial<
  InputOptions & Pick<CheckOutOptions, "source" | "declarationProblems">
>;

/** Why a stack is rendered. It decides the Helm revision, and what `lookup` finds. */
export type RenderPurpose =
  /**
   * `lookup` reads the cluster, and each render is given its revision. For a sync, `ReleaseRenderer` chooses
   * the one that the leader would apply. For generated roles, it is an install and then an upgrade.
   */
  | { readonly kind: "live"; readonly inputs?: RenderInputs }
  /**
   * Edits in memory, for an adoption or a revert. They render as the running revision, with a copy of its
   * `lookup` responses, so that only the edits cause a difference.
   */
  | {
      readonly kind: "trial";
      readonly inputs: RenderInputs;
      readonly running: Pick<InputOptions, "release"> | undefined;
    }
  /**
   * A pull request, whose author could print whatever it reads. Placeholders replace all secrets, and `lookup`
   * finds nothing. `release` is from `PreviewRelease`; without it, the render is a first install.
   */
  | {
      readonly kind: "unmerged";
      readonly inputs: RenderInputs;
      readonly digest: Digest;
      readonly release?: ChooseRelease;
    }
  /** A first install in which `lookup` finds nothing, without the cluster's variables and values. */
  | { readonly kind: "offline"; readonly apiVersions: readonly string[] | undefined };

/** The stack's renderers, with the logins that it retains. */
export function renderersOf(setup: StackSetup): readonly Renderer[] {
  const { config, logins, openRenderers, renderSet } = setup;
  return logins.retained ? renderSet.call(openRenderers, config, logins.retained) : setup.renderers;
}

/** Each result has its own cache, so that one purpose does not evict the renders of another. */
export function toRenderable(setup: StackSetup, source = setup.ports.source): RenderableStack {
  const { config, policy, stateId, ports } = setup;
  const { cluster, clock, scripts } = ports;
  const cache = openSourceCache();
  return {
    config,
    source,
    renderers: renderersOf(setup),
    scripts,
    cache,
    now: () => clock.now(),
    cluster,
    policy,
    stateId,
  };
}

/**
 * Renders the commits of one stack for one purpose. The `inputs` of a call are used as they are.
 * Methods throw `SourceError` and `ClusterError`.
 */
export class StackRenderer {
  /** For callers that need only one step of a render. */
  readonly options: CheckOutOptions;

  constructor(stack: RenderableStack, purpose: RenderPurpose) {
    this.options = optionsOf(stack, purpose);
  }

  async render(commit: string, inputs?: RenderInputs): Promise<CheckOutResult> {
    return checkOut(commit, { ...this.options, ...inputs });
  }

  /** Like `render`, but builds no graph. A commit with errors has no manifests. */
  async readManifests(commit: string, inputs?: RenderInputs): Promise<readonly Manifest[]> {
    return readManifests(commit, { ...this.options, ...inputs });
  }
}

function optionsOf(
  { config, cluster, stateId, ...dependencies }: RenderableStack,
  purpose: RenderPurpose,
): CheckOutOptions {
  const options: CheckOutOptions = {
    ...checkOutSettingsOf(config),
    ...dependencies,
    helm: config.helm,
    secrets: config.parent?.secrets,
    withheld: findWithheldInputs(config),
    health: config.health,
    isDeferrable: purpose.kind !== "live",
    declarationProblems: config.parent?.invalid?.problems,
    capabilities: async () => cluster?.readCapabilities(false),
    ownObjects: new Set(stateId && [objectKey(stateId)]),
    findScopes: async (manifests, targetKinds) =>
      findScopes(cluster, new Set([...manifests.map(({ id }) => kindKey(id)), ...targetKinds])),
    ...(purpose.kind === "offline" ? resolveFromStates(config) : purpose.inputs),
  };
  if (purpose.kind === "live") return options;
  if (purpose.kind === "offline") {
    return { ...options, assumedApiVersions: purpose.apiVersions, isOffline: true };
  }
  return purpose.kind === "trial"
    ? { ...options, release: withCopiedLookups(purpose.running?.release) }
    : withPlaceholders({ ...withheldAsSecrets(options), release: purpose.release }, purpose.digest);
}

/** Nothing of an unmerged pull request is applied, so its digests may differ. */
function withheldAsSecrets({ withheld = [], ...options }: CheckOutOptions): CheckOutOptions {
  const { secrets = [], variables } = options;
  if (withheld.length === 0) return options;
  const marked = { ...options, secrets: [...secrets, ...withheld] };
  if (variables?.ok !== true || variables.value === undefined) return marked;
  const { values, secretNames: known } = variables.value;
  const secretNames = Object.entries(values).flatMap(([name, value]) =>
    known.includes(name) || withheld.some((each) => holdsSecret(value, each.replaceAll("\n", "")))
      ? name
      : [],
  );
  return { ...marked, variables: { ok: true, value: { ...variables.value, secretNames } } };
}

/** A trial's new `lookup` calls must not become inputs of the running revision. */
function withCopiedLookups(choose: ChooseRelease): ChooseRelease {
  return (
    choose &&
    (async (chartsKey) => {
      const release = await choose(chartsKey);
      const { lookups } = release;
      return lookups instanceof Lookups ? { ...release, lookups: lookups.copyForTrial() } : release;
    })
  );
}

async function findScopes(
  cluster: RenderableStack["cluster"],
  kinds: ReadonlySet<string>,
): Promise<ScopeOf> {
  const scopes = new Map<string, "namespaced" | "cluster">();
  for (const kind of kinds) {
    const served = await cluster?.findKind(parseKind(kind));
    if (served !== undefined) scopes.set(kind, served.isNamespaced ? "namespaced" : "cluster");
  }
  return (kind) => scopes.get(kindKey(kind));
}
