/**
 * Looks up a built-in hardware profile and its parents, so that they can be stored on first use.
 */
import type { HardwareProfileSpec } from '@keelson/shared/model'
import type { Admission } from '../../common/admission.ts'
import type { AdoptedProfile } from '../../common/command.ts'

/** The built-in profiles by name. */
export type ProfileLibrary = ReadonlyMap<string, HardwareProfileSpec>

/**
 * Looks up a built-in hardware profile and, recursively, the profiles that it extends. Each gets a
 * new UID, so that it can be stored in the cluster ("adopted"). Empty if the name is not built in.
 */
export function adoptedProfiles(
  admission: Pick<Admission, 'uuid'>,
  library: ProfileLibrary,
  name: string | undefined,
): readonly AdoptedProfile[] {
  const spec = name === undefined ? undefined : library.get(name)
  if (name === undefined || spec === undefined) return []

  const uid = admission.uuid()
  return [{ name, spec, uid }, ...adoptedProfiles(admission, library, spec.extends)]
}
