// The first admin's choice of a company's values includes a second factor for all admins. That rule would take their
// rights away, so it waits until they have a factor. A note in their private data remembers it, in any browser.
// The page looks for the note when a factor is added, and whenever an admin opens the page.

import { type Factors, type Quorate, QuorateError } from "@quorate/client";
import { Observable } from "@quorate/react/internal";

const path = { name: "require-admin-factor" };
/** The note's value once the admin has chosen to add the factor later. The rule still waits. */
const LATER = '"later"';

/** Whether the rule waits, and the admin has not answered the offer of a factor yet. */
export const isFactorOffered = new Observable(false);

export const hasFactor = ({ totp, passkeys }: Factors): boolean => totp || passkeys.length > 0;

export async function postponeFactorRule(quorate: Quorate): Promise<void> {
  await quorate.put("/v1/me/data/{name}", { path, body: { value: "true" } });
}

export async function declineFactorOffer(quorate: Quorate): Promise<void> {
  if (isFactorOffered.value) {
    await quorate.put("/v1/me/data/{name}", { path, body: { value: LATER } });
    isFactorOffered.value = false;
  }
}

/** Turns the rule on if it was postponed, and the admin now has a factor. Returns whether it has done so. */
export async function applyPostponedFactorRule(quorate: Quorate): Promise<boolean> {
  let note;
  try {
    note = await quorate.get("/v1/me/data/{name}", { path });
  } catch (error) {
    if (error instanceof QuorateError && error.code === "not_found") {
      isFactorOffered.value = false;
      return false;
    }
    throw error;
  }
  const { advice } = await quorate.admin.advice();
  // An admin may have turned the rule on since, or decided against it.
  const isWanted = advice.some(({ name, dismissed }) => name === "admin_second_factor" && !dismissed);
  if (isWanted) {
    if (!hasFactor(await quorate.security.factors())) {
      isFactorOffered.value = note.value !== LATER;
      return false;
    }
    await quorate.admin.updatePolicy({ admin_second_factor: true });
  }
  isFactorOffered.value = false;
  await quorate.delete("/v1/me/data/{name}", { path });
  return isWanted;
}
