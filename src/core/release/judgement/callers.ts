import { Index } from "../../model/base/collections.ts";
import { type JsonObject, listAt, objectAt, textAt, textsAt } from "../../model/object/json.ts";
import { podTemplateOrPodOf } from "../../model/object/kind-family.ts";
import { idOf } from "../../model/object/live-object.ts";
import { objectKey } from "../../model/object/object-id.ts";
import { listWorkloads } from "../../rollout/crashes/runs.ts";
import { selectorOf, selects } from "../../rollout/pods/service-selector.ts";
import type { RolloutStatus } from "../../rollout/rollout-status.ts";
import { listReadSources } from "./changes.ts";
import { mayRunPods } from "./kinds.ts";

/** How much of one workload's settings is searched for addresses. */
const TEXT_LENGTH_MAX = 65_536;

/** A word with the characters that show it to be a host: `//db`, `user@db`, `=db`, `db:5432`. */
const WORD = /(\/\/|[@=])?([\w.-]+)(:\d)?/g;
/** The agent notices an outage of the API server itself. */
const API_SERVER_HOST = "kubernetes.default.";
const SERVICE_VARIABLE = /^(\w+)_SERVICE_HOST$/;
const SERVICE_NAMESPACE = /\.([a-z0-9-]{1,63})\.svc(?:\.|$)/;

/**
 * Returns a function that lists the workloads behind the Services which a workload names in its
 * variables, arguments or ConfigMaps. Many teams declare no dependency for such calls.
 * @param further Services that are listed themselves, if no known workload is behind them.
 */
export function indexCallees(
  rollouts: ReadonlyMap<string, RolloutStatus>,
  further: readonly JsonObject[],
): (id: string) => readonly string[] {
  const services = new Index<JsonObject>();
  const workloadsByNamespace = new Index<string>();
  function addService(service: JsonObject): void {
    const { name, namespace } = idOf(service);
    services.add(`${name}.${namespace}`, service);
    services.add(textAt(service, "spec", "clusterIP") ?? "", service);
  }
  for (const service of further) addService(service);
  for (const [id, { object }] of rollouts) {
    if (mayRunPods(id)) workloadsByNamespace.add(idOf(object).namespace, id);
    if (id.startsWith("Service/")) addService(object);
  }
  function listBehind(service: JsonObject): readonly string[] {
    const known = [...workloadsByNamespace.get(idOf(service).namespace)].filter((id) =>
      listObjects(rollouts.get(id)).some((each) => selects(selectorOf(service), each)),
    );
    return known.length === 0 && further.includes(service) ? [objectKey(idOf(service))] : known;
  }
  return (id) => {
    const rollout = rollouts.get(id);
    if (rollout === undefined || !mayRunPods(id)) return [];
    const hosts = listHosts(listSettings(rollout, rollouts), idOf(rollout.object).namespace);
    const named = new Set([...hosts].flatMap((host) => [...services.get(host)]));
    return [...named].flatMap(listBehind).filter((each) => each !== id);
  };
}

/** Where the Services that a workload names may be. Another namespace counts only before `.svc`. */
export function listCalledNamespaces(
  id: string,
  rollouts: ReadonlyMap<string, RolloutStatus>,
): readonly string[] {
  const rollout = rollouts.get(id);
  if (rollout === undefined) return [];
  const { namespace } = idOf(rollout.object);
  return [...listHosts(listSettings(rollout, rollouts), namespace)]
    .filter((host) => !host.startsWith(API_SERVER_HOST))
    .flatMap((host) => SERVICE_NAMESPACE.exec(host)?.[1] ?? (namespace || []));
}

function listObjects(rollout: RolloutStatus | undefined): readonly JsonObject[] {
  return rollout === undefined ? [] : listWorkloads(rollout).map(({ object }) => object);
}

function listSettings(
  rollout: RolloutStatus,
  rollouts: ReadonlyMap<string, RolloutStatus>,
): readonly string[] {
  const containers = listObjects(rollout).flatMap((each) =>
    ["initContainers", "containers"].flatMap((key) =>
      listAt(podTemplateOrPodOf(each), "spec", key),
    ),
  );
  const configMaps = [...listReadSources(rollout).keys()].filter((id) =>
    id.startsWith("ConfigMap/"),
  );
  return [
    ...containers.flatMap((each) => [
      ...listAt(each, "env").flatMap((variable) => textAt(variable, "value") ?? []),
      ...textsAt(each, "command"),
      ...textsAt(each, "args"),
    ]),
    ...configMaps.flatMap((id) =>
      Object.values(objectAt(rollouts.get(id)?.object, "data") ?? {}).map(String),
    ),
  ];
}

/** The addresses in some texts, each as an IP or as `name.namespace`. */
function listHosts(texts: readonly string[], namespace: string): ReadonlySet<string> {
  // The sign makes a text that is one word count as a host.
  const text = texts
    .map((each) => `=${each}`)
    .join("\n")
    .slice(0, TEXT_LENGTH_MAX);
  const hosts = new Set<string>();
  for (const [, lead, word = "", port] of text.matchAll(WORD)) {
    const variable = SERVICE_VARIABLE.exec(word)?.[1]?.toLowerCase().replaceAll("_", "-");
    const [first, second, third] = word.split(".");
    if (variable !== undefined) hosts.add(`${variable}.${namespace}`);
    else if (second === undefined && (lead ?? port) !== undefined) {
      hosts.add(`${word}.${namespace}`);
    }
    // The name of a StatefulSet's pod may come before that of its Service.
    else if (second !== undefined) {
      for (const each of [word, `${first}.${second}`, `${second}.${third ?? namespace}`]) {
        hosts.add(each);
      }
    }
  }
  return hosts;
}
