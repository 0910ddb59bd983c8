import type { Tool } from "../tool.ts";

export const FLUX: Tool = {
  name: "flux",
  title: "Flux",
  tables: new Map(),
  isInstallation: () => false,
  namesOf: () => [],
  map: () => ({ type: "invalid", problems: [] }),
};
