import {
  isJsonList,
  isJsonObject,
  type Json,
  type JsonObject,
  listAt,
  objectAt,
  textAt,
} from "../../../../src/core/model/object/json.ts";
import { formatNanos, quantityNanos } from "../model/quantity.ts";

/** Defaults `imagePullPolicy` from the image's tag. */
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
  const defaultedSpec = {
    enableServiceLinks: true,
    ...spec,
    ...mapListField(spec, "containers", (each) => podContainerDefaults(each, spec)),
    ...mapListField(spec, "initContainers", (each) => podContainerDefaults(each, spec)),
  };
  return { ...pod, spec: { ...defaultedSpec, ...podRequestDefaults(defaultedSpec) } };
}

/** Keeps `podIP` and `podIPs` consistent. If they disagree, `podIPs` is replaced. */
export function podStatusDefaults(status: JsonObject): JsonObject {
  const addresses = listAt(status, "podIPs");
  const firstAddress = textAt(addresses, 0, "ip") ?? "";
  const address = textAt(status, "podIP") ?? firstAddress;
  if (address === "") return status;
  return {
    ...status,
    podIP: address,
    podIPs: firstAddress === address ? addresses : [{ ip: address }],
  };
}

function podContainerDefaults(container: JsonObject, spec: JsonObject): JsonObject {
  const withRequests = { ...container, ...requestDefaults(container) };
  if (spec["hostNetwork"] !== true) return withRequests;
  return { ...withRequests, ...mapListField(container, "ports", withDefaultHostPort) };
}

/** A missing request defaults to the limit. */
function requestDefaults(container: JsonObject): JsonObject {
  const resources = objectAt(container, "resources");
  const limits = objectAt(resources, "limits");
  if (limits === undefined) return {};
  return {
    resources: { ...resources, requests: { ...limits, ...objectAt(resources, "requests") } },
  };
}

/** Defaults `hostPort` to `containerPort`, for a pod with `hostNetwork`. */
function withDefaultHostPort(port: JsonObject): JsonObject {
  const containerPort = port["containerPort"] ?? 0;
  const hostPort = port["hostPort"] ?? 0;
  return { ...port, hostPort: hostPort === 0 ? containerPort : hostPort };
}

function mapListField(
  parent: JsonObject,
  field: string,
  transform: (item: JsonObject) => JsonObject,
): JsonObject {
  const items: Json | undefined = parent[field];
  if (!isJsonList(items)) return {};
  return { [field]: items.map((each) => (isJsonObject(each) ? transform(each) : each)) };
}

const REGISTRY_PATTERN = String.raw`(?:[A-Za-z0-9](?:[A-Za-z0-9-]*[A-Za-z0-9])?(?:\.[A-Za-z0-9](?:[A-Za-z0-9-]*[A-Za-z0-9])?)*(?::\d+)?/)?`;

const PATH_SEGMENT_PATTERN = String.raw`[a-z0-9]+(?:(?:\.|_|__|-+)[a-z0-9]+)*`;

const IMAGE_REFERENCE = new RegExp(
  String.raw`^${REGISTRY_PATTERN}${PATH_SEGMENT_PATTERN}(?:/${PATH_SEGMENT_PATTERN})*(?::(?<tag>\w[\w.-]{0,127}))?(?<digest>@[A-Za-z][A-Za-z0-9]*(?:[-_+.][A-Za-z][A-Za-z0-9]*)*:[0-9a-fA-F]{32,})?$`,
);

/**
 * `Always` for an untagged image or `latest`. An invalid image name gets `IfNotPresent`.
 *
 * @see https://kubernetes.io/docs/concepts/containers/images/#imagepullpolicy-defaulting
 */
function defaultPullPolicy(image: string): "Always" | "IfNotPresent" {
  const parts = IMAGE_REFERENCE.exec(image)?.groups;
  if (parts === undefined) return "IfNotPresent";
  const isUntagged = parts["tag"] === undefined && parts["digest"] === undefined;
  return isUntagged || parts["tag"] === "latest" ? "Always" : "IfNotPresent";
}

/** The resources that can be set at pod level. */
const POD_LEVEL_RESOURCES = /^(?:cpu|memory|hugepages-.+)$/;

/**
 * A missing pod-level request defaults to the containers' total request, or else to the limit.
 *
 * @see
 * https://kubernetes.io/docs/concepts/configuration/manage-resources-containers/#pod-level-resource-specification
 */
function podRequestDefaults(spec: JsonObject): JsonObject {
  const resources = objectAt(spec, "resources");
  const limits = objectAt(resources, "limits");
  if (limits === undefined) return {};
  const defaultRequests = Object.entries(limits)
    .filter(([name]) => POD_LEVEL_RESOURCES.test(name))
    .map(([name, limit]): [string, Json] => [name, requestOfContainers(spec, name) ?? limit]);
  if (defaultRequests.length === 0) return {};
  const requests = { ...Object.fromEntries(defaultRequests), ...objectAt(resources, "requests") };
  return { resources: { ...resources, requests } };
}

/**
 * The pod's effective request for one resource: the sum over its containers, or the largest init
 * container's request if that is higher.
 */
function requestOfContainers(spec: JsonObject, name: string): string | undefined {
  const mainRequests = containerRequests(spec, { listField: "containers", name });
  const initRequests = containerRequests(spec, { listField: "initContainers", name });
  if (mainRequests.length + initRequests.length === 0) return undefined;
  const sum = mainRequests.map(quantityNanos).reduce((a, b) => a + b, 0n);
  const effectiveRequest = initRequests.map(quantityNanos).reduce((a, b) => (a > b ? a : b), sum);
  const [firstRequest = "", ...otherRequests] = [...mainRequests, ...initRequests];
  // A single request is returned as written, which keeps its unit.
  return otherRequests.length === 0 ? firstRequest : formatNanos(effectiveRequest, 1n);
}

function containerRequests(
  spec: JsonObject,
  { listField, name }: { readonly listField: string; readonly name: string },
): string[] {
  return listAt(spec, listField).flatMap(
    (each) => textAt(each, "resources", "requests", name) ?? [],
  );
}
