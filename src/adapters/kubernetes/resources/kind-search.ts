import pLimit from "p-limit";
import { ANY_KIND } from "../../../core/inventory/apply-set.ts";
import { listAt } from "../../../core/object/json.ts";
import { kindKey } from "../../../core/object/object-id.ts";
import type { KindsOf } from "../../../ports/cluster-port.ts";
import type { AllKinds } from "../discovery/discovery.ts";
import type { DiscoveredKind } from "../discovery/documents.ts";
import { translateRefusal } from "../http/api-errors.ts";
import { type HttpClient, isClosedConnection } from "../http/client.ts";
import { resourcePath } from "./paths.ts";

/** The `Accept` header for a list of metadata only. */
export const NAMES_ONLY =
  "application/json;as=PartialObjectMetadataList;g=meta.k8s.io;v=v1,application/json";

interface Among {
  readonly client: HttpClient;
  readonly known: AllKinds;
  /** Restricts the search to one API group. */
  readonly group?: string | undefined;
  /** Where to look for a kind that may not be listed cluster-wide. */
  readonly namespaces?: readonly string[] | undefined;
  readonly concurrency: number;
}

/**
 * Searches for many stacks at once, as on a first start. While one search runs, later ones wait, and then share one search for the
 * label with any value. That rules out most kinds for all of them.
 */
export class KindSearch {
  #running: Promise<unknown> | undefined;
  /** By label: the shared search that has not started yet. */
  readonly #waiting = new Map<string, Promise<ReadonlySet<string>>>();

  /** @param labelSelector `label=value` or `label in (values)`. */
  async find(labelSelector: string, among: Among): Promise<KindsOf> {
    if (among.group !== undefined) return findKindsOf(labelSelector, among);
    if (this.#running === undefined) return this.#run(labelSelector, among);
    const label = labelSelector.replace(/[= ].*/, "");
    const shared = this.#waiting.get(label) ?? this.#findEmpty(label, among);
    this.#waiting.set(label, shared);
    const empty = await shared;
    const kinds = among.known.kinds.filter((each) => !empty.has(kindKey(each)));
    return findKindsOf(labelSelector, { ...among, known: { ...among.known, kinds } });
  }

  async #findEmpty(label: string, among: Among): Promise<ReadonlySet<string>> {
    await Promise.allSettled([this.#running]);
    this.#waiting.delete(label);
    const { kinds, unknown, unanswered } = await this.#run(label, { ...among, namespaces: [] });
    const possible = new Set([...kinds, ...unknown, ...unanswered]);
    return new Set(among.known.kinds.map(kindKey).filter((kind) => !possible.has(kind)));
  }

  async #run(labelSelector: string, among: Among): Promise<KindsOf> {
    const search = findKindsOf(labelSelector, among).finally(() => {
      this.#running = undefined;
    });
    this.#running = search;
    return search;
  }
}

/**
 * Finds the kinds that have objects with these labels, by one list with `limit=1` per kind. An
 * unavailable kind or group does not fail the search.
 *
 * @throws {ClusterError} for other errors, such as 401.
 */
async function findKindsOf(
  labelSelector: string,
  { client, known, group, namespaces = [], concurrency }: Among,
): Promise<KindsOf> {
  function isMeant(each: string): boolean {
    return group === undefined || each === group;
  }
  const kinds = known.kinds.filter((each) => each.mayHoldMembers && isMeant(each.group));
  const query = new URLSearchParams({ labelSelector, limit: "1" }).toString();
  const limit = pLimit(concurrency);
  const answers = await Promise.all(
    kinds.map(async (kind) => limit(async () => searchKind(client, kind, query, namespaces))),
  );
  function answered(wanted: KindAnswer): readonly string[] {
    return kinds
      .filter((_, index) => answers[index] === wanted)
      .map(kindKey)
      .toSorted();
  }
  const unanswered = [
    ...answered("unanswered"),
    ...known.silent.filter(isMeant).map(allKindsOf),
  ].toSorted();
  return { kinds: answered("some"), unknown: answered("unknown"), unanswered };
}

function allKindsOf(group: string): string {
  return kindKey({ group, kind: ANY_KIND });
}

type KindAnswer = "some" | "none" | "unknown" | "unanswered";

async function searchKind(
  client: HttpClient,
  kind: DiscoveredKind,
  query: string,
  namespaces: readonly string[],
): Promise<KindAnswer> {
  const whole = await askKind(client, kind, query, "");
  if (whole !== "unknown" || !kind.isNamespaced) return whole;
  const parts = await Promise.all(
    namespaces.map(async (each) => askKind(client, kind, query, each)),
  );
  return (
    (["some", "unanswered", "none"] as const).find((answer) => parts.includes(answer)) ?? whole
  );
}

async function askKind(
  client: HttpClient,
  kind: DiscoveredKind,
  query: string,
  namespace: string,
): Promise<KindAnswer> {
  const path = `${resourcePath(kind, { namespace })}?${query}`;
  const request = { method: "GET", path, accept: NAMES_ONLY } as const;
  // A failure makes the caller repeat the lists of all kinds, so this one is repeated first.
  const answer = await client.send(request).catch(async (error: unknown) => {
    if (!isClosedConnection(error)) throw error;
    return client.send(request);
  });
  switch (answer.status) {
    case 200:
      return listAt(answer.body, "items").length > 0 ? "some" : "none";
    case 403:
      return "unknown";
    // The kind was removed since discovery, or cannot be listed.
    case 404:
    case 405:
      return "none";
    case 429:
      return "unanswered";
    default:
      if (answer.status >= 500) return "unanswered";
      throw translateRefusal(answer, { what: `list of ${kindKey(kind)}`, isSecret: false });
  }
}
