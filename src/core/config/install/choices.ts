import { shellQuote } from "../../model/base/shell-quote.ts";
import {
  type JsonObject,
  listAt,
  numberAt,
  objectAt,
  textAt,
  valueAt,
} from "../../model/object/json.ts";
import { labelOf } from "../../model/object/live-object.ts";
import { OWN_LABELS } from "../values/labels.ts";
import { DEFAULT_USER_ID, type PlatformSettings, RBAC_LABEL } from "./manifests.ts";
import { grantsEverything } from "./rbac.ts";

type Pairs = Readonly<Record<string, string>>;

/** What the options of `install` choose. `undefined` leaves a choice open. */
export interface InstallChoices extends PlatformSettings {
  readonly image?: string | undefined;
  readonly rbac?: "derived" | "namespaces" | "cluster" | undefined;
  readonly ingressClass?: string | undefined;
  readonly recordsUsers?: true | undefined;
}

export type InstalledObjects = Readonly<
  Record<
    "deployment" | "account" | "service" | "ingress" | "clusterRole" | "policy",
    JsonObject | undefined
  >
>;

/** What `install` prints without `--image`. It follows the version of the command. */
const DEFAULT_IMAGE = /^lockstep:\d+\.\d+\.\d+$/;

/** The keys that the tools which apply an installation add for themselves. */
const TOOL_KEY =
  /^(?:kubectl\.kubernetes\.io|meta\.helm\.sh|argocd\.argoproj\.io|lockstep\.dev)\/|^app\.kubernetes\.io\/(?:name|instance)$/;

/** The choices that would print these objects again. Defaults stay open. */
export function readChoices(objects: InstalledObjects): InstallChoices {
  const { deployment, ingress } = objects;
  const pod = objectAt(deployment, "spec", "template", "spec");
  const container = listAt(pod, "containers").find((each) => textAt(each, "name") === "lockstep");
  const image = textAt(container, "image");
  const user = pod && (numberAt(pod, "securityContext", "runAsUser") ?? "none");
  // An Ingress of this name may also be the user's own, such as one for webhooks.
  const isOurIngress = ingress && OWN_LABELS.every((key) => labelOf(ingress, key) !== undefined);
  return {
    image: DEFAULT_IMAGE.test(image ?? "") ? undefined : image,
    rbac: objects.clusterRole && readRbacChoice(objects.clusterRole),
    ingressClass: isOurIngress ? (textAt(ingress, "spec", "ingressClassName") ?? "") : undefined,
    recordsUsers: objects.policy && true,
    runAsUser: user === DEFAULT_USER_ID ? undefined : user,
    podLabels: readInstalledPairs(deployment, ["spec", "template", "metadata", "labels"]),
    serviceAccountAnnotations: readInstalledPairs(objects.account, ["metadata", "annotations"]),
    serviceAnnotations: readInstalledPairs(objects.service, ["metadata", "annotations"]),
  };
}

function readRbacChoice(clusterRole: JsonObject): InstallChoices["rbac"] {
  if (grantsEverything(listAt(clusterRole, "rules"))) return "cluster";
  return labelOf(clusterRole, RBAC_LABEL) === "namespaces" ? "namespaces" : undefined;
}

/**
 * The labels or annotations of the field manager that installed the object. Those of others, such as a
 * cloud's controller, survive an apply without being printed.
 */
function readInstalledPairs(object: JsonObject | undefined, path: readonly string[]): Pairs {
  const installers = listAt(object, "metadata", "managedFields").filter((entry) =>
    objectAt(entry, "fieldsV1", "f:metadata", "f:labels", `f:${OWN_LABELS[0]}`),
  );
  function isInstalled(key: string): boolean {
    const field = [...path, key].map((step) => `f:${step}`);
    const isOwned = installers.some((each) => valueAt(each, "fieldsV1", ...field) !== undefined);
    return (isOwned || installers.length === 0) && !TOOL_KEY.test(key);
  }
  return Object.fromEntries(
    Object.keys(objectAt(object, ...path) ?? {})
      .filter(isInstalled)
      .map((key) => [key, textAt(object, ...path, key) ?? ""]),
  );
}

/** A given choice replaces the installed one. Labels and annotations do so key by key. */
export function mergeChoices(installed: InstallChoices, given: InstallChoices): InstallChoices {
  return {
    image: given.image ?? installed.image,
    rbac: given.rbac ?? installed.rbac,
    ingressClass: given.ingressClass ?? installed.ingressClass,
    recordsUsers: given.recordsUsers ?? installed.recordsUsers,
    runAsUser: given.runAsUser ?? installed.runAsUser,
    podLabels: { ...installed.podLabels, ...given.podLabels },
    serviceAccountAnnotations: {
      ...installed.serviceAccountAnnotations,
      ...given.serviceAccountAnnotations,
    },
    serviceAnnotations: { ...installed.serviceAnnotations, ...given.serviceAnnotations },
  };
}

/** The options that make these choices, each with its value and quoted for a shell. */
export function listOptions(choices: InstallChoices): readonly string[] {
  const options = Object.entries({
    image: [choices.image],
    rbac: [choices.rbac],
    ingress: [choices.ingressClass],
    "run-as-user": [choices.runAsUser],
    "pod-label": pairs(choices.podLabels),
    "service-account-annotation": pairs(choices.serviceAccountAnnotations),
    "service-annotation": pairs(choices.serviceAnnotations),
  }).flatMap(([name, values]) =>
    values.flatMap((value) => (value === undefined ? [] : `--${name} ${shellQuote(`${value}`)}`)),
  );
  return choices.recordsUsers ? [...options, "--record-users"] : options;
}

function pairs(values: Pairs = {}): readonly string[] {
  return Object.entries(values).map((pair) => pair.join("="));
}
