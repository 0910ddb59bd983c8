/** Whether this is `npm run test:soak`. */
// oxlint-disable-next-line node/no-process-env -- the npm script reaches the workers only through the environment
export const IS_SOAK = process.env["LOCKSTEP_SOAK"] === "1";

/** Selects the size of a long random suite: a fixed sample, or the full count under `npm run test:soak`. */
export function suiteSize<Size>(sizes: { readonly sample: Size; readonly soak: Size }): Size {
  return IS_SOAK ? sizes.soak : sizes.sample;
}
