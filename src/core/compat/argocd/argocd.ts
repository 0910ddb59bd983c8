import { GITOPS_TOOL_FACTS } from "../../catalogue/delivery/agents.ts";
import { type Tool } from "../tool.ts";
import { mapApplication } from "./application.ts";
import { APPLICATION_SET_FIELDS } from "./application-set/fields.ts";
import { APPLICATION_FIELDS, PROJECT_FIELDS } from "./fields.ts";
import { isInstallation } from "./installation.ts";
import { mapApplicationSet, splitSet } from "./set-mapping.ts";
import { splitIntoStacks } from "./sources.ts";

export const ARGO_CD: Tool = {
  ...GITOPS_TOOL_FACTS.argocd,
  name: "argocd",
  fieldTables: new Map([
    ["Application.argoproj.io", APPLICATION_FIELDS],
    ["ApplicationSet.argoproj.io", APPLICATION_SET_FIELDS],
    ["AppProject.argoproj.io", PROJECT_FIELDS],
  ]),
  declaringKinds: [
    { kind: "Application", group: "argoproj.io", isOnlyKindOfGroup: false },
    { kind: "ApplicationSet", group: "argoproj.io", isOnlyKindOfGroup: false },
  ],
  isInstallation,
  stackNamesOf(object) {
    if (object.id.kind === "ApplicationSet") return splitSet(object).map(({ name }) => name);
    return object.id.kind === "Application" ? splitIntoStacks(object).map(({ name }) => name) : [];
  },
  map: (object, name, context) =>
    object.id.kind === "ApplicationSet"
      ? mapApplicationSet(object, name, context)
      : mapApplication(object, name, context),
};
