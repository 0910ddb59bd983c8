import { summarizeEntry } from "../cluster/audit-log.ts";
import type { ObjectAddress } from "../cluster/kube-client.ts";
import type { Files } from "../git/git-repository.ts";
import { manifestFiles } from "../manifests/kube-manifests.ts";
import { blockersOf, passUntil, writesSince } from "../stack/stack-helpers.ts";
import { openTestStack, type TestStack } from "../stack/test-stack.ts";
import { elasticId, elasticObject, elasticTarget } from "./elastic-objects.ts";
import { rollOutAll } from "./elastic-operator.ts";

/** Versions before and after an upgrade. */
export const OLD = "8.19.2";
export const NEW = "9.1.0";

const NAMES = { Elasticsearch: "logs", Kibana: "ui", ApmServer: "traces" } as const;

type ElasticKind = keyof typeof NAMES;

/**
 * One file each for Elasticsearch `logs`, Kibana `ui`, which refers to it, and ApmServer `traces`,
 * which refers to both.
 */
export function elasticFiles(
  version: string,
  { kibanaVersion = version, kibanaCount = 1 } = {},
): Files {
  const elasticsearchReference = { elasticsearchRef: { name: NAMES.Elasticsearch } };
  const kibana = { version: kibanaVersion, count: kibanaCount, ...elasticsearchReference };
  const apm = {
    version: kibanaVersion,
    ...elasticsearchReference,
    kibanaRef: { name: NAMES.Kibana },
  };
  return manifestFiles(
    elasticObject("Elasticsearch", { name: NAMES.Elasticsearch }, { version }),
    elasticObject("Kibana", { name: NAMES.Kibana }, kibana),
    elasticObject("ApmServer", { name: NAMES.ApmServer }, apm),
  );
}

/** A stack with an Elasticsearch, a Kibana and an ApmServer. */
export interface ElasticStack {
  readonly stack: TestStack;
  readonly es: ObjectAddress;
  readonly kibana: ObjectAddress;
  readonly apm: ObjectAddress;
  /** Whether the object of this kind is applied at the latest commit. */
  isApplied(kind: ElasticKind): boolean;
  /** Runs passes until the object of this kind is applied at the latest commit. */
  untilApplied(kind: ElasticKind): Promise<void>;
  /**
   * Runs passes until Kibana's blockers, joined into one line, pass the check. Returns that line.
   */
  untilKibanaHeld(what: string, check: (line: string) => boolean): Promise<string>;
  runningVersions(kind: ElasticKind): readonly string[];
}

/** Opens a stack with all three objects in sync at the old version. */
export async function openElasticStack(): Promise<ElasticStack> {
  const stack = await openTestStack();
  await stack.commit(elasticFiles(OLD));
  const fixture = wrapElasticStack(stack);
  await rollOutAll(stack, [fixture.es, fixture.kibana, fixture.apm]);
  return fixture;
}

/** Wraps an open stack with the helpers for its three objects. */
export function wrapElasticStack(stack: TestStack): ElasticStack {
  function idOf(kind: ElasticKind): string {
    return elasticId(kind, stack.namespace, NAMES[kind]);
  }
  function targetOf(kind: ElasticKind): ObjectAddress {
    return elasticTarget(kind, stack.namespace, NAMES[kind]);
  }
  function isApplied(kind: ElasticKind): boolean {
    return stack.object(idOf(kind))?.appliedRevision === stack.reconciler.source.tip;
  }
  function kibanaBlockers(): string {
    return blockersOf(stack, idOf("Kibana")).join("; ");
  }
  return {
    stack,
    es: targetOf("Elasticsearch"),
    kibana: targetOf("Kibana"),
    apm: targetOf("ApmServer"),
    isApplied,
    async untilApplied(kind) {
      await passUntil(stack, `${kind} is applied`, () => isApplied(kind));
    },
    async untilKibanaHeld(what, check) {
      await passUntil(stack, what, () => check(kibanaBlockers()));
      return kibanaBlockers();
    },
    runningVersions: (kind) => stack.object(idOf(kind))?.version.running ?? [],
  };
}

/** The agent's writes of one resource, or of all, since a position in the audit log. */
export async function summarizeWritesSince(
  { stack }: ElasticStack,
  auditPosition: number,
  resource?: string,
): Promise<readonly string[]> {
  const entries = await writesSince(stack, auditPosition);
  return entries
    .filter((each) => resource === undefined || each.resource === resource)
    .map(summarizeEntry);
}
