import type { Manifest } from "../../../src/core/manifests/manifest.ts";
import { objectKey } from "../../../src/core/model/object/object-id.ts";
import { es, kb } from "../rollout/elastic-pair.ts";
import { decide, type QueryResults } from "./decide.ts";
import { long, manifest, short, type WrittenBody } from "./graph-builders.ts";
import { OLD, runningAt, snapshotOf, type WrittenSnapshot } from "./snapshot-builder.ts";

export const ES = "Elasticsearch/shop/es";
export const KB = "Kibana/shop/kb";
export const NEW_ONE = "ConfigMap/shop/new";
/** An `after` item: Elasticsearch in a range that includes its version in Git, but not its live one. */
export const RANGE = `${long(ES)}@9.1 - 9.3`;

export function settings(name: string, written: WrittenBody = {}): Manifest {
  return manifest(`ConfigMap/shop/${name}`, { rest: "data: {x: '1'}", ...written });
}

interface Parts {
  readonly kb?: WrittenBody;
  readonly isNew?: WrittenBody;
  readonly more?: readonly Manifest[];
}

/**
 * A deadlock. A commit downgrades Elasticsearch, which must wait for Kibana's downgrade. Kibana
 * depends on a new object, which needs Elasticsearch in a range below its running version.
 */
export function circle(
  parts: Parts = {},
  snapshot: Partial<WrittenSnapshot> = {},
): WrittenSnapshot {
  return {
    git: [
      es("9.1.0"),
      kb("9.1.0", { after: NEW_ONE, ...parts.kb }),
      settings("new", { after: RANGE, ...parts.isNew }),
      ...(parts.more ?? []),
    ],
    before: [es("9.4.0"), kb("9.4.0"), settings("old")],
    live: RUNNING,
    absent: [NEW_ONE],
    ...snapshot,
  };
}

export const RUNNING_ES = runningAt(es("9.4.0"), OLD, "9.4.0");
export const RUNNING_KB = runningAt(kb("9.4.0"), OLD, "9.4.0");
export const RUNNING = [RUNNING_ES, RUNNING_KB];

/** Another Elasticsearch, and a Kibana that refers to it. */
function others(
  esVersion: string,
  kbVersion: string,
  written: WrittenBody = {},
): readonly Manifest[] {
  const refers = `{version: ${kbVersion}, elasticsearchRef: {name: es2}}`;
  return [
    manifest("Elasticsearch/shop/es2", { spec: `{version: ${esVersion}}`, ...written }),
    manifest("Kibana/shop/kb2", { spec: refers }),
  ];
}

function snapshotWith(
  after: string,
  { was, is }: { readonly was: readonly [string, string]; readonly is: readonly [string, string] },
): WrittenSnapshot {
  const before = others(...was);
  return {
    git: [es("9.1.0"), kb("9.1.0", { after: long(after) }), ...others(...is, { after: RANGE })],
    before: [es("9.4.0"), kb("9.4.0"), ...before],
    live: [...RUNNING, ...before.map((each, index) => runningAt(each, OLD, was[index] ?? ""))],
  };
}

/**
 * A deadlock in which Kibana depends on a second Elasticsearch that is also downgraded. That one
 * has its own Kibana, which runs 9.0.0 and has the given version in Git.
 */
export function beside(other: string): WrittenSnapshot {
  return snapshotWith("Elasticsearch/shop/es2", { was: ["9.2.0", "9.0.0"], is: ["9.1.0", other] });
}

/**
 * A deadlock in which Kibana depends on a second Kibana. The second one is upgraded together with a
 * second Elasticsearch, which depends on the first Elasticsearch.
 */
export function rising(): WrittenSnapshot {
  return snapshotWith("Kibana/shop/kb2", { was: ["9.0.0", "9.0.0"], is: ["9.2.0", "9.2.0"] });
}

/** The deadlock message of each object and orphan. */
export function told(
  snapshot: WrittenSnapshot,
  answers: QueryResults = {},
): ReadonlyMap<string, string> {
  const { objects, orphans } = decide(snapshotOf(snapshot), answers).plan;
  const found = [
    ...objects.flatMap(({ conditions, ref }) =>
      conditions.flatMap(({ message, type }) => (type === "Deadlock" ? [{ ref, message }] : [])),
    ),
    ...orphans
      .filter(({ reason }) => reason.includes("these objects block each other"))
      .map(({ reason, ref }) => ({ ref, message: reason.replace(/^.*?; /, "") })),
  ];
  return new Map(found.map(({ ref, message }) => [short(objectKey(ref.id)), short(message)]));
}
