import { fileURLToPath } from "node:url";
import type { DemoStage } from "../../../ports/demo-stage.ts";
import { patchAs } from "../../kubernetes/foreign-patch.ts";
import { commitEdit, seedRepository } from "./repository.ts";

/** The folder of the example's manifests that comes with this program, wherever it is started. */
export const EXAMPLE_MANIFESTS = fileURLToPath(
  new URL("../../../../manifests-example", import.meta.url),
);

/** What a demo plays on: a folder of its own, and the hands of other people. */
export function openDemoStage(folder: string): DemoStage {
  return {
    folder,
    makeRepository: async (at) => seedRepository({ ...at, manifests: EXAMPLE_MANIFESTS }),
    commitEdit,
    patchAs,
  };
}
