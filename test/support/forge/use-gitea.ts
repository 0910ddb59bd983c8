import { afterAll, beforeAll } from "vitest";
import { type GiteaWorld, makeGiteaWorld } from "./forge-world.ts";

/** A real Gitea for the tests of one `describe`: started before them, ended after them. @returns what gives it. */
export function useGitea(options: Parameters<typeof makeGiteaWorld>[0] = {}): () => GiteaWorld {
  let world: GiteaWorld | undefined;
  beforeAll(async () => {
    world = await makeGiteaWorld(options);
  });
  afterAll(async () => {
    await world?.close();
  });
  return () => {
    if (world === undefined) throw new Error("there is no Gitea");
    return world;
  };
}
