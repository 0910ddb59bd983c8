import { fileURLToPath } from "node:url";
import type { DemoEnvironment } from "../../../ports/demo-environment.ts";
import { patchAs } from "../../kubernetes/foreign-patch.ts";
import { commitEdit, seedRepository } from "./repository.ts";

/** The absolute path of the example manifests that ship with Lockstep. */
export const EXAMPLE_MANIFESTS = fileURLToPath(
  new URL("../../../../manifests-example", import.meta.url),
);

/** The demo's actions: create a repository, commit an edit, and patch as another field manager. */
export function openDemoEnvironment(folder: string): DemoEnvironment {
  return {
    folder,
    createRepository: async (location) =>
      seedRepository({ ...location, manifests: EXAMPLE_MANIFESTS }),
    commitEdit,
    patchAs,
  };
}
