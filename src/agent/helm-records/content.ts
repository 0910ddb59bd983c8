// The parts of a release. Source: pkg/release/v1 in github.com/helm/helm.

import { DEFAULT_SCALAR_STYLE_RULES, dump, SCALAR_STYLE, type ScalarLayout } from "js-yaml";
import type { Manifest } from "../../core/manifests/manifest.ts";
import type { RenderedFile } from "../../core/manifests/render/rendered-file.ts";
import { listDocuments } from "../../core/manifests/yaml/parser.ts";
import { parseScalar, STANDARD_TAG } from "../../core/manifests/yaml/scalars.ts";
import { CONTROL_KEYS } from "../../core/model/base/control-keys.ts";
import {
  isJsonObject,
  type JsonObject,
  listAt,
  textAt,
  toJsonForYaml,
} from "../../core/model/object/json.ts";
import { isCrd } from "../../core/model/object/kind-family.ts";
import { annotationOf, idOf } from "../../core/model/object/live-object.ts";
import { kindKey } from "../../core/model/object/object-id.ts";
import { withoutKeys } from "../../core/plan/desired/desired-object.ts";
import { matchesManifest } from "../../core/plan/desired/live-match.ts";
import { INLINE_LENGTH_MAX, offload } from "../../workers/pool.ts";
import { takeTurn } from "../runtime/turns.ts";
import { readObjects } from "../source/release/helm-storage.ts";

/** `helm rollback` applies a manifest from top to bottom. Other kinds come last. */
const INSTALL_ORDER = `PriorityClass Namespace NetworkPolicy ResourceQuota LimitRange
  PodDisruptionBudget ServiceAccount Secret ConfigMap StorageClass PersistentVolume
  PersistentVolumeClaim CustomResourceDefinition ClusterRole ClusterRoleBinding Role RoleBinding
  Service DaemonSet Pod ReplicationController ReplicaSet Deployment HorizontalPodAutoscaler
  StatefulSet Job CronJob IngressClass Ingress APIService MutatingWebhookConfiguration
  ValidatingWebhookConfiguration`.split(/\s+/);

const HOOK = "helm.sh/hook";

const YAML_OPTIONS = {
  lineWidth: -1,
  noRefs: true,
  quoteStyle: "double",
  scalarStyleRules: [...Object.values(DEFAULT_SCALAR_STYLE_RULES), quoteForHelm],
} as const;

/** CRDs and larger objects are recorded as JSON, which is several times quicker to format. */
const YAML_LENGTH_MAX = 64 * 1024;

/** A hook as the chart renders it. */
export interface ChartHook {
  readonly path: string;
  readonly body: JsonObject;
}

/** The objects that belong in a release's manifest: all but Helm's hooks and `crds/`. */
export function selectReleaseObjects(manifests: readonly Manifest[]): readonly Manifest[] {
  return manifests.filter(
    ({ body, rendering }) =>
      rendering?.isInRelease === true &&
      rendering.isChartCrd !== true &&
      annotationOf(body, HOOK) === undefined,
  );
}

export async function formatManifest(objects: readonly Manifest[]): Promise<string> {
  let manifest = "";
  let lengthAtTurn = 0;
  for (const { body, location } of objects.toSorted((a, b) => rankOf(a) - rankOf(b))) {
    manifest += `---\n# Source: ${location.file}\n${formatObject(body)}`;
    if (manifest.length - lengthAtTurn <= YAML_LENGTH_MAX) continue;
    await takeTurn();
    lengthAtTurn = manifest.length;
  }
  return manifest;
}

function rankOf({ id }: Manifest): number {
  return INSTALL_ORDER.includes(id.kind) ? INSTALL_ORDER.indexOf(id.kind) : INSTALL_ORDER.length;
}

/** Omits the annotation that Lockstep adds for generated values, as it omits Lockstep's labels. */
function formatObject(body: JsonObject): string {
  const object = withoutKeys(body, "annotations", [CONTROL_KEYS.hashInputs]);
  const json = toJsonForYaml(object);
  if (json.length <= YAML_LENGTH_MAX && !isCrd(idOf(body))) return dump(object, YAML_OPTIONS);
  return `${json}\n`;
}

/** js-yaml quotes the strings that YAML 1.1 or 1.2 would misread. Helm also takes `0X1F` and the like for numbers. */
function quoteForHelm(layout: ScalarLayout): void {
  const { node, style } = layout;
  const isPlainString = style === SCALAR_STYLE.PLAIN && node.tag === `${STANDARD_TAG}str`;
  if (isPlainString && parseScalar(node.value).kind !== "text") {
    layout.style = SCALAR_STYLE.DOUBLE_QUOTED;
  }
}

/** Whether a release of Helm has exactly these objects. Flux adds labels to them. */
export async function hasObjects(
  release: JsonObject | undefined,
  objects: readonly Manifest[],
): Promise<boolean> {
  const recorded = await readObjects(release);
  return (
    recorded.length === objects.length &&
    objects.every(({ id, body }) =>
      recorded.some((each) => each.id.name === id.name && matchesManifest(each.body, body, true)),
    )
  );
}

/** All hooks of a render, including those that Lockstep does not run. */
export async function findHooks(
  files: readonly Pick<RenderedFile, "path" | "text">[],
): Promise<readonly ChartHook[]> {
  const hooks: ChartHook[] = [];
  let length = 0;
  for (const { path, text } of files.filter((each) => each.text.includes(HOOK))) {
    length += text.length;
    if (length > INLINE_LENGTH_MAX) await takeTurn();
    for (const { value: body } of await offload(text.length, listDocuments, text)) {
      if (isJsonObject(body) && annotationOf(body, HOOK) !== undefined) hooks.push({ path, body });
    }
  }
  return hooks;
}

export async function readHooks(release: JsonObject): Promise<readonly ChartHook[]> {
  return findHooks(
    listAt(release, "hooks").map((each) => ({
      path: textAt(each, "path") ?? "",
      text: textAt(each, "manifest") ?? "",
    })),
  );
}

/** @param applied The stack's manifests. A hook that is among them has its generated values there. */
export function formatHook(
  { path, body: rendered }: ChartHook,
  applied: readonly Manifest[],
): JsonObject {
  const id = idOf(rendered);
  const { body = rendered } =
    applied.find(
      (each) =>
        each.id.name === id.name &&
        kindKey(each.id) === kindKey(id) &&
        [each.id.namespace, ""].includes(id.namespace) &&
        annotationOf(each.body, HOOK) === annotationOf(rendered, HOOK),
    ) ?? {};
  function listOf(suffix: string): readonly string[] {
    return (
      annotationOf(body, HOOK + suffix)
        ?.toLowerCase()
        .match(/[^\s,]+/g) ?? []
    );
  }
  return {
    name: id.name,
    kind: id.kind,
    path,
    manifest: formatObject(body),
    events: listOf("").map((event) => (event === "test-success" ? "test" : event)),
    last_run: { phase: "" },
    weight: Number(/^[+-]?\d{1,15}$/.exec(listOf("-weight").join())?.[0] ?? 0),
    delete_policies: listOf("-delete-policy"),
    output_log_policies: listOf("-output-log-policy"),
  };
}
