let noHover: MediaQueryList | undefined;

/** Returns whether the device has a touch screen instead of a mouse. Its keyboard covers half of the page. */
export function isTouchDevice(): boolean {
  noHover ??= matchMedia("(hover: none)");
  return noHover.matches;
}
