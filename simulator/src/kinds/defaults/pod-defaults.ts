import {
  isJsonList,
  isJsonObject,
  type Json,
  type JsonObject,
  listAt,
  objectAt,
  textAt,
} from "../../../../src/core/model/object/json.ts";
import { quantityNanos, quantityText } from "../model/quantity.ts";

/** The pull policy defaults by image tag. */
export function containerDefaults(container: JsonObject): JsonObject {
  const image = container["image"];
  return {
    imagePullPolicy: defaultPullPolicy(typeof image === "string" ? image : ""),
    ...container,
  };
}

/** Keeps the deprecated `serviceAccount` equal to `serviceAccountName`. */
export function podSpecDefaults(spec: JsonObject): JsonObject {
  const account = spec["serviceAccountName"] ?? spec["serviceAccount"];
  return account === undefined
    ? spec
    : { ...spec, serviceAccountName: account, serviceAccount: account };
}

/** Defaults that apply to pods but not to pod templates. */
export function podDefaults(pod: JsonObject): JsonObject {
  const spec = objectAt(pod, "spec") ?? {};
  const filled = {
    enableServiceLinks: true,
    ...spec,
    ...mapped(spec, "containers", (each) => podContainer(each, spec)),
    ...mapped(spec, "initContainers", (each) => podContainer(each, spec)),
  };
  return { ...pod, spec: { ...filled, ...podRequests(filled) } };
}

/** Keeps `podIP` and `podIPs` consistent. `podIP` wins. */
export function podStatusDefaults(status: JsonObject): JsonObject {
  const addresses = listAt(status, "podIPs");
  const first = textAt(addresses, 0, "ip") ?? "";
  const address = textAt(status, "podIP") ?? first;
  if (address === "") return status;
  return {
    ...status,
    podIP: address,
    podIPs: first === address ? addresses : [{ ip: address }],
  };
}

function podContainer(container: JsonObject, spec: JsonObject): JsonObject {
  const requested = { ...container, ...requestsOf(container) };
  if (spec["hostNetwork"] !== true) return requested;
  return { ...requested, ...mapped(container, "ports", hostPort) };
}

/** A missing request defaults to the limit. */
function requestsOf(container: JsonObject): JsonObject {
  const resources = objectAt(container, "resources");
  const limits = objectAt(resources, "limits");
  if (limits === undefined) return {};
  return {
    resources: { ...resources, requests: { ...limits, ...objectAt(resources, "requests") } },
  };
}

/** With `hostNetwork`, `hostPort` defaults to `containerPort`. */
function hostPort(port: JsonObject): JsonObject {
  const number = port["containerPort"] ?? 0;
  const host = port["hostPort"] ?? 0;
  return { ...port, hostPort: host === 0 ? number : host };
}

function mapped(
  owner: JsonObject,
  field: string,
  change: (item: JsonObject) => JsonObject,
): JsonObject {
  const items: Json | undefined = owner[field];
  if (!isJsonList(items)) return {};
  return { [field]: items.map((each) => (isJsonObject(each) ? change(each) : each)) };
}

const HOST = String.raw`(?:[A-Za-z0-9](?:[A-Za-z0-9-]*[A-Za-z0-9])?(?:\.[A-Za-z0-9](?:[A-Za-z0-9-]*[A-Za-z0-9])?)*(?::\d+)?/)?`;

const SEGMENT = String.raw`[a-z0-9]+(?:(?:\.|_|__|-+)[a-z0-9]+)*`;

const IMAGE = new RegExp(
  String.raw`^${HOST}${SEGMENT}(?:/${SEGMENT})*(?::(?<tag>\w[\w.-]{0,127}))?(?<digest>@[A-Za-z][A-Za-z0-9]*(?:[-_+.][A-Za-z][A-Za-z0-9]*)*:[0-9a-fA-F]{32,})?$`,
);

/**
 * `Always` for an untagged image or `latest`. An invalid image name gets `IfNotPresent`.
 *
 * @see https://kubernetes.io/docs/concepts/containers/images/#imagepullpolicy-defaulting
 */
function defaultPullPolicy(image: string): "Always" | "IfNotPresent" {
  const parts = IMAGE.exec(image)?.groups;
  if (parts === undefined) return "IfNotPresent";
  const isUntagged = parts["tag"] === undefined && parts["digest"] === undefined;
  return isUntagged || parts["tag"] === "latest" ? "Always" : "IfNotPresent";
}

/** The resources that can be set at pod level. */
const OF_PODS = /^(?:cpu|memory|hugepages-.+)$/;

/**
 * A missing pod-level request defaults to the containers' total request, or else to the limit.
 *
 * @see
 * https://kubernetes.io/docs/concepts/configuration/manage-resources-containers/#pod-level-resource-specification
 */
function podRequests(spec: JsonObject): JsonObject {
  const resources = objectAt(spec, "resources");
  const limits = objectAt(resources, "limits");
  if (limits === undefined) return {};
  const added = Object.entries(limits)
    .filter(([name]) => OF_PODS.test(name))
    .map(([name, limit]): [string, Json] => [name, requestOfContainers(spec, name) ?? limit]);
  if (added.length === 0) return {};
  const requests = { ...Object.fromEntries(added), ...objectAt(resources, "requests") };
  return { resources: { ...resources, requests } };
}

/** The sum over the containers, or the largest init container's request if that is higher. */
function requestOfContainers(spec: JsonObject, name: string): string | undefined {
  const together = containerRequests(spec, { containers: "containers", name });
  const before = containerRequests(spec, { containers: "initContainers", name });
  if (together.length + before.length === 0) return undefined;
  const sum = together.map(quantityNanos).reduce((a, b) => a + b, 0n);
  const most = before.map(quantityNanos).reduce((a, b) => (a > b ? a : b), sum);
  const [only = "", ...others] = [...together, ...before];
  return others.length === 0 ? only : quantityText(most, 1n);
}

function containerRequests(
  spec: JsonObject,
  { containers, name }: { readonly containers: string; readonly name: string },
): string[] {
  return listAt(spec, containers).flatMap(
    (each) => textAt(each, "resources", "requests", name) ?? [],
  );
}
