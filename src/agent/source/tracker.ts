import { ClusterError, SourceError } from "../../core/base/errors.ts";
import { shortCommit } from "../../core/base/text.ts";
import { confirmsPrune } from "../../core/inventory/stack-parent.ts";
import type { ScopeOf } from "../../core/manifest/manifest.ts";
import { kindKey, objectKey } from "../../core/object/object-id.ts";
import { compileTemplates } from "../../core/restart/rules.ts";
import { compileHealth } from "../../core/rollout/health/compile-health.ts";
import { followsBranch } from "../../core/source/ref.ts";
import type { ClusterPort } from "../../ports/cluster-port.ts";
import type { SourcePort } from "../../ports/source-port.ts";
import type { Stack, StackPorts, StackSetup } from "../reconcile/reconciler.ts";
import { readStackParent } from "../state/store.ts";
import { type CheckOutOptions, checkOut, type GroupKind, kindsOf } from "./checkout.ts";
import type { InputOptions } from "./inputs.ts";

/**
 * Asks the repository for the branch's tip. A refusal is remembered for the status; what is in force stays in force.
 *
 * @returns whether the tip moved.
 */
export async function refreshTip(stack: Stack): Promise<boolean> {
  const { source, log } = stack.setup.ports;
  try {
    const tip = await source.findTip();
    if (tip !== stack.unreadableTip) clearRefusal(stack);
    if (tip === stack.tip) return false;
    log.info("the source points to a new commit", { stack: stack.setup.config.name, commit: tip });
    stack.tip = tip;
    return true;
  } catch (error) {
    if (!(error instanceof SourceError)) throw error;
    noteRefusal(stack, error);
    return false;
  }
}

/**
 * Puts the tip in force when it has no problems; the last good revision stays in force otherwise. After a start with a bad
 * tip or a silent remote the last good revision is the one that the parent names. One turn at a time: two that read different
 * tips would leave the commit of one with what the other found in it.
 */
export async function takeRevision(stack: Stack): Promise<void> {
  // What went wrong in the turn before is told where it was asked for.
  const turn = stack.taking.catch(() => undefined).then(async () => takeTurn(stack));
  stack.taking = turn;
  await turn;
}

async function takeTurn(stack: Stack): Promise<void> {
  const { inputs } = stack;
  if (await inputs.refresh(stack.tip)) stack.refusedTip = "";
  if (stack.desired !== undefined && (await isAnyServed(stack))) {
    await tryRevision(stack, stack.desired.revision, await inputs.lastGood());
  }
  if (stack.tip === stack.desired?.revision && inputs.areActive) {
    // Also after a bad tip: the branch was set back, and what was wrong with it is nobody's news any more.
    stack.problems = [];
    stack.refusedTip = "";
    return;
  }
  if (stack.tip !== "") await tryRevision(stack, stack.tip, inputs.current);
  if (stack.desired !== undefined) return;
  const { content } = await readStackParent(stack);
  if (content.revision === "") return;
  const lastGood = await inputs.lastGood();
  if (content.revision !== stack.tip || lastGood !== inputs.current) {
    await tryRevision(stack, content.revision, lastGood);
  }
}

/** Checks a commit out. Its problems are kept only when it is the tip: those of an older one are nobody's news. */
async function tryRevision(stack: Stack, commit: string, inputs: InputOptions): Promise<void> {
  const isTip = commit === stack.tip && inputs === stack.inputs.current;
  if (isTip && stack.refusedTip === commit && !isRetryDue(stack)) return;
  try {
    const parsed = await checkOut(commit, checkOutOptions(stack, inputs));
    if (parsed.ok) {
      const { message } = await stack.setup.ports.source.readCommit(commit);
      const isConfirmed = confirmsPrune(message, stack.setup.config.name);
      stack.confirmedRevision = isConfirmed ? commit : "";
      stack.desired = parsed.value.desired;
      stack.inputs.activate(stack.desired, inputs);
      stack.lints = parsed.value.lints;
      stack.leftOut = parsed.value.leftOut;
      stack.unknownKinds = parsed.value.unknownKinds;
    }
    if (isTip) {
      stack.problems = parsed.ok ? [] : parsed.problems;
      stack.refusedTip = parsed.ok ? "" : commit;
      stack.retryTipAtMs = parsed.ok ? undefined : parsed.retryAtMs;
    }
    if (commit === stack.unreadableTip) clearRefusal(stack);
  } catch (error) {
    if (!(error instanceof SourceError)) throw error;
    if (isTip) stack.unreadableTip = commit;
    noteRefusal(stack, error);
  }
}

function isRetryDue({ retryTipAtMs, setup }: Stack): boolean {
  return retryTipAtMs !== undefined && retryTipAtMs <= setup.ports.clock.now();
}

function clearRefusal(stack: Stack): void {
  stack.unreadableTip = undefined;
  stack.refusals.delete("source");
}

/**
 * Tells before a pass that acts when what is in force does not follow what the parent names. Whoever rewrote the branch may not
 * know that a cluster follows it: what went with the old history goes back there too. Nothing hangs on the answer.
 */
export async function warnOfRewrite(stack: Stack): Promise<void> {
  const { log, source } = stack.setup.ports;
  const tip = stack.desired?.revision ?? "";
  // Tags and pinned commits need not descend from one another.
  if (tip === stack.comparedRevision || !followsBranch(stack.setup.config.source)) return;
  const before = await findRevisionBefore(stack);
  if (before === undefined) return;
  stack.comparedRevision = tip;
  if (before === "" || before === tip) return;
  const rewrite = await findRewrite(source, { before, tip });
  if (rewrite === undefined) return;
  const [next, last] = [shortCommit(tip), shortCommit(before)];
  log.warn(`commit ${next} is not a descendant of the previous revision ${last}: ${rewrite}`, {
    stack: stack.setup.config.name,
    commit: tip,
    before,
  });
}

/** `undefined` when the cluster does not say: whatever the pass needs of the parent is refused, too, and tells it. */
async function findRevisionBefore(stack: Stack): Promise<string | undefined> {
  try {
    return (await readStackParent(stack)).content.revision;
  } catch (error) {
    if (!(error instanceof ClusterError)) throw error;
    return undefined;
  }
}

/** How a branch came to a tip that does not follow the commit before; `undefined` when it follows, or nobody can tell. */
async function findRewrite(
  source: SourcePort,
  { before, tip }: { readonly before: string; readonly tip: string },
): Promise<string | undefined> {
  try {
    switch (await source.relate(before, tip)) {
      case "same":
      case "ancestor":
        return undefined;
      case "descendant":
        return "the branch was reset to an earlier commit";
      case "diverged":
        return "the branch's history was rewritten";
      case "unknown":
        await source.readCommit(before);
        return undefined;
    }
  } catch (error) {
    if (!(error instanceof SourceError)) throw error;
    if (error.code !== "lost-commit") return undefined;
    return "the previous revision is not in the repository; the history was rewritten or this is a different repository";
  }
}

/** How a stack reads a commit. */
export function checkOutOptions({ cache, setup }: Stack, inputs: InputOptions): CheckOutOptions {
  return { ...describeCheckOut(setup, { ...setup.ports, cache }), ...inputs };
}

/** How a commit of a stack is read, be the stack open or not. */
export function describeCheckOut(
  { config, parent, renderers }: Pick<StackSetup, "config" | "parent" | "renderers">,
  {
    cluster,
    ...read
  }: Pick<CheckOutOptions, "source" | "cache"> & Pick<StackPorts, "cluster" | "clock">,
): CheckOutOptions {
  return {
    source: read.source,
    cache: read.cache,
    renderers,
    helm: config.helm,
    capabilities: async () => cluster.readCapabilities(false),
    now: () => read.clock.now(),
    path: config.source.path,
    reportsPath: config.reports.path,
    defaultNamespace: config.namespace,
    associations: config.associations,
    versionPaths: compileHealth(config.health).versionPaths,
    templates: compileTemplates(config.secrets),
    ownObjects: new Set([objectKey(parent)]),
    findScopes: async (written) => findScopes(cluster, kindsOf(written)),
  };
}

/** A kind that nobody knew at check-out is served now: whether its objects have a namespace has to be read anew. */
async function isAnyServed(stack: Stack): Promise<boolean> {
  const { cluster } = stack.setup.ports;
  const served = await Promise.all(stack.unknownKinds.map(async (kind) => cluster.findKind(kind)));
  return served.some((each) => each !== undefined);
}

async function findScopes(cluster: ClusterPort, kinds: readonly GroupKind[]): Promise<ScopeOf> {
  const scopes = new Map<string, "namespaced" | "cluster">();
  for (const kind of kinds) {
    // oxlint-disable-next-line no-await-in-loop -- answered from cached discovery
    const served = await cluster.findKind(kind);
    if (served !== undefined) {
      scopes.set(kindKey(kind), served.isNamespaced ? "namespaced" : "cluster");
    }
  }
  return (kind) => scopes.get(kindKey(kind));
}

function noteRefusal(stack: Stack, error: SourceError): void {
  const { log } = stack.setup.ports;
  const known = stack.refusals.get("source");
  if (known?.message !== error.message) {
    log.warn(error.message, { stack: stack.setup.config.name, code: error.code });
  }
  stack.refusals.set("source", { id: "", code: error.code, message: error.message });
}
