import type { Tool } from "../tool.ts";

export const ARGO_CD: Tool = {
  name: "argocd",
  title: "Argo CD",
  tables: new Map(),
  isInstallation: () => false,
  namesOf: () => [],
  map: () => ({ type: "invalid", problems: [] }),
};
