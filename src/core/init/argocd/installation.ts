import { namespaceIn } from "../../compat/argocd/surroundings.ts";
import { type LiveArgo, toLiveArgo } from "../../config/surroundings/objects.ts";
import { entryOf } from "../../config/values/entries.ts";
import { compareText } from "../../model/base/text.ts";
import { type JsonObject, textAt } from "../../model/object/json.ts";
import { idOf, isTerminating } from "../../model/object/live-object.ts";
import { kindKey, type ObjectId } from "../../model/object/object-id.ts";

/** An Application or ApplicationSet as Argo CD has it. */
export interface LiveApplication {
  readonly id: ObjectId;
  /** `Kind/namespace/name`. */
  readonly entry: string;
  readonly body: JsonObject;
}

/** One Argo CD, without its credentials. */
export interface ArgoInstallation {
  readonly namespace: string;
  readonly applications: readonly LiveApplication[];
  readonly live: LiveArgo;
}

const DEFAULT_NAMESPACE = "argocd";
const PROJECT = "AppProject.argoproj.io";

export function declaresStacks(id: Pick<ObjectId, "group" | "kind">): boolean {
  return id.group === "argoproj.io" && ["Application", "ApplicationSet"].includes(id.kind);
}

/** Argo CD's own namespace. Of several, the one with the most Applications. */
function findInstallationNamespace(bodies: readonly JsonObject[]): string {
  const applications = bodies.filter((each) => declaresStacks(idOf(each)));
  const counts = Map.groupBy(applications, controllerNamespaceOf);
  const ofProjects = bodies
    .filter((each) => kindKey(idOf(each)) === PROJECT || idOf(each).name === "argocd-cm")
    .map(namespaceIn);
  const [first = ""] = (ofProjects.length > 0 ? ofProjects : [...counts.keys()]).toSorted(
    (a, b) =>
      (counts.get(b)?.length ?? 0) - (counts.get(a)?.length ?? 0) ||
      Number(b === DEFAULT_NAMESPACE) - Number(a === DEFAULT_NAMESPACE),
  );
  // `argocd admin export` leaves out Argo CD's own namespace, but the status of an Application has it.
  const [reported] = applications.flatMap((each) => reportedNamespaceOf(each) ?? []);
  return first || (reported ?? DEFAULT_NAMESPACE);
}

function reportedNamespaceOf(application: JsonObject): string | undefined {
  return textAt(application, "status", "controllerNamespace") || undefined;
}

function controllerNamespaceOf(application: JsonObject): string {
  return reportedNamespaceOf(application) ?? namespaceIn(application);
}

/** Picks Argo CD's objects from exported or listed ones. Of two with the same name, the last counts. */
export function readInstallation(bodies: readonly JsonObject[]): ArgoInstallation {
  const namespace = findInstallationNamespace(bodies);
  const all = bodies.map((body) => {
    const id = { ...idOf(body), namespace: namespaceIn(body) || namespace };
    return { id, entry: entryOf(id), body };
  });
  const objects = [...new Map(all.map((each) => [each.entry, each])).values()];
  // Each further Argo CD has a project `default` of its own.
  const otherNamespaces = objects
    .filter(({ id }) => kindKey(id) === PROJECT && id.name === "default")
    .map(({ id }) => id.namespace)
    .filter((each) => each !== namespace);
  const own = objects.filter(({ id }) => id.namespace === namespace).map(({ body }) => body);
  return {
    namespace,
    applications: objects
      .filter(({ id, body }) => declaresStacks(id) && !isTerminating(body))
      .filter(({ id }) => !otherNamespaces.includes(id.namespace))
      .toSorted((a, b) => compareText(a.entry, b.entry)),
    live: toLiveArgo(namespace, [own]),
  };
}

/** What `first` has, and what only `second` has. */
export function combineLiveArgo(first: LiveArgo, second: LiveArgo): LiveArgo {
  const names = new Set(first.objects.map(({ id }) => id.kind + id.name));
  return {
    ...second,
    ...first,
    projects: new Map([...second.projects, ...first.projects]),
    objects: [
      ...first.objects,
      ...second.objects.filter(({ id }) => !names.has(id.kind + id.name)),
    ],
    unreadable: { ...second.unreadable, ...first.unreadable },
  };
}
