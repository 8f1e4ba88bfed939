/**
 * Looks up a built-in hardware profile and its parents, so that they can be stored on first use.
 */
import type { HardwareProfileSpec } from '@keelson/shared/model'
import type { Admission } from '../../common/admission.ts'
import type { AdoptedProfile } from '../../common/command.ts'

/** Profiles by name. */
export type ProfileLibrary = ReadonlyMap<string, HardwareProfileSpec>

/** A profile of the library and what it extends, to be created if they do not exist. */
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
