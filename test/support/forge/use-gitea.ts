import { afterAll, beforeAll } from "vitest";
import { type GiteaFixture, makeGiteaFixture } from "./forge-fixture.ts";

/** Provides a real Gitea to the tests of one `describe`, and returns a getter for it. */
export function useGitea(options: Parameters<typeof makeGiteaFixture>[0] = {}): () => GiteaFixture {
  let fixture: GiteaFixture | undefined;
  beforeAll(async () => {
    fixture = await makeGiteaFixture(options);
  });
  afterAll(async () => {
    await fixture?.close();
  });
  return () => {
    if (fixture === undefined) throw new Error("there is no Gitea");
    return fixture;
  };
}
