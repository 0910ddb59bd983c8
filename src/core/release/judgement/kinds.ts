import { mayDeclareVersion, workloadFamilyOfKind } from "../../model/object/kind-family.ts";

/** Whether an object's kind may keep pods running: a custom resource, or a workload other than a Job. */
export function mayRunPods(id: string): boolean {
  const kind = kindOf(id);
  return mayDeclareVersion(kind) && !kind.endsWith("Job.batch");
}

export function isCustomResource(id: string): boolean {
  return mayRunPods(id) && workloadFamilyOfKind(kindOf(id)) === undefined;
}

function kindOf(id: string): string {
  return id.slice(0, id.indexOf("/"));
}
