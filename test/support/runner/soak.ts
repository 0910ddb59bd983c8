/** Selects the size of a long random suite: a fixed sample, or the full count under `npm run test:soak`. */
export function suiteSize<Size>(sizes: { readonly sample: Size; readonly soak: Size }): Size {
  // oxlint-disable-next-line node/no-process-env -- the npm script reaches the workers only through the environment
  return process.env["LOCKSTEP_SOAK"] === "1" ? sizes.soak : sizes.sample;
}
