import type { DemoStage } from "../../../ports/demo-stage.ts";
import { EXAMPLE_MANIFESTS } from "../../files/example-manifests.ts";
import { patchAs } from "../../kubernetes/foreign-patch.ts";
import { seedRepository } from "./repository.ts";
import { commitEdit } from "./work-tree.ts";

/** What a demo plays on: a folder of its own, and the hands of other people. */
export function openDemoStage(folder: string): DemoStage {
  return {
    folder,
    makeRepository: async (at) => seedRepository({ ...at, manifests: EXAMPLE_MANIFESTS }),
    commitEdit,
    patchAs,
  };
}
