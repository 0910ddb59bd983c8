import type { TestProject } from "vitest/node";
import { openTestBed } from "./support/test-bed.ts";

export async function setup(project: TestProject): Promise<() => Promise<void>> {
  const { bed, close } = await openTestBed();
  project.provide("testBed", bed);
  return close;
}
