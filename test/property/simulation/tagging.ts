import { hash } from "node:crypto";
import { type JsonObject, listAt, textAt } from "../../../src/core/model/object/json.ts";

/**
 * How a team names its builds, if not by semver. Builds are numbered in their true order, which only the
 * judge knows. With `sidecar`, the first container has a version that never changes.
 */
export const TAGGINGS = ["hash", "digest", "sidecar", "suffix"] as const;
export type Tagging = (typeof TAGGINGS)[number];

const buildsByImage = new Map<string, number>();

export function containersOf(tagging: Tagging, build: number): JsonObject[] {
  const digest = hash("sha256", String(build));
  const image = {
    hash: `registry.example/app:sha-${digest.slice(0, 7)}`,
    digest: `registry.example/app@sha256:${digest}`,
    sidecar: `registry.example/app:1.${build}.0`,
    suffix: `registry.example/app:1.4.0-${build}`,
  }[tagging];
  buildsByImage.set(image, build);
  const sidecars = tagging === "sidecar" ? [{ name: "envoy", image: "envoy:v1.30.1" }] : [];
  return [...sidecars, { name: "app", image }];
}

/** The build of a workload that has containers. */
export function readBuild(workload: JsonObject): number | undefined {
  const containers = listAt(workload, "spec", "template", "spec", "containers");
  return buildsByImage.get(textAt(containers.at(-1), "image") ?? "");
}
