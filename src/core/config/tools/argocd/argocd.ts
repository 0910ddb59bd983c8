import type { Tool } from "../tool.ts";
import { mapApplication } from "./application.ts";
import { APPLICATION_FIELDS, PROJECT_FIELDS } from "./fields.ts";
import { isInstallation } from "./installation.ts";
import { partsOf } from "./sources.ts";

export const ARGO_CD: Tool = {
  name: "argocd",
  title: "Argo CD",
  tables: new Map([
    ["Application.argoproj.io", APPLICATION_FIELDS],
    ["AppProject.argoproj.io", PROJECT_FIELDS],
  ]),
  isInstallation,
  namesOf: (object) =>
    object.id.kind === "Application" ? partsOf(object).map(({ name }) => name) : [],
  map: mapApplication,
};
