/** The gRPC handlers of HardwareProfileService. */
import type { HardwareProfileServiceService } from '@keelson/shared/api'
import { int64 } from '@keelson/shared/codec'
import type { ServiceHandlers } from '@keelson/shared/grpc'
import { checkLabels, checkName, type HardwareProfile } from '@keelson/shared/model'
import { checkProfileSpec } from '@keelson/shared/profiles'
import {
  adoptedProfiles,
  hardwareProfiles,
  type ProfileLibrary,
  requireFound,
} from '../../kinds/index.ts'
import { requireReadAccess } from '../authorization.ts'
import { authorizeMutation } from '../mutation.ts'
import { presentCommitted, presentRecord, resourceHandlers } from '../resource.ts'
import type { CurrentTerm } from '../term.ts'

/** HardwareProfileService; what is only in the library shows as if it had just been created. */
export function hardwareProfileHandlers(
  current: CurrentTerm,
  library: ProfileLibrary,
): ServiceHandlers<typeof HardwareProfileServiceService> {
  const common = resourceHandlers(current, hardwareProfiles)
  return {
    ...common,

    async createHardwareProfile(request, context) {
      const { submit, term } = authorizeMutation(current, context)
      const spec = await checkProfileSpec(request.spec)
      const { dryRun, name } = request
      const committed = await submit('CreateHardwareProfile', {
        dryRun,
        spec,
        name: checkName('profile', name),
        labels: checkLabels(request.labels),
        adopted: adoptedProfiles(term.admission, library, spec.extends),
      })

      return { hardwareProfile: presentCommitted(term, hardwareProfiles, name, committed) }
    },

    async updateHardwareProfile(request, context) {
      const { submit, term } = authorizeMutation(current, context)
      const spec = await checkProfileSpec(request.spec)
      const { dryRun, name } = request
      const expected = int64.read(request.expectedResourceVersion, 'expected_resource_version')
      const committed = await submit('UpdateHardwareProfile', {
        dryRun,
        name,
        spec,
        expectedResourceVersion: expected,
        adopted: adoptedProfiles(term.admission, library, spec.extends),
      })

      return { hardwareProfile: presentCommitted(term, hardwareProfiles, name, committed) }
    },

    async listHardwareProfiles(request, context) {
      requireReadAccess(context)
      const term = current(context)
      const { state } = term.pipeline
      const others =
        request.pageToken === '' && request.skip === 0
          ? [...library.keys()].filter((name) => !state.hardwareProfiles.has(name)).sort()
          : []

      return {
        ...(await common.listHardwareProfiles!(request, context)),
        library: others.map((name) =>
          presentRecord(term, hardwareProfiles, fromLibrary(library, name)!),
        ),
      }
    },

    async getHardwareProfile({ name }, context) {
      requireReadAccess(context)
      const term = current(context)
      const { pipeline } = term
      const known = pipeline.state.hardwareProfiles.get(name) ?? fromLibrary(library, name)
      const profile = requireFound(known, 'hardware profile', name)
      await pipeline.settled()
      return { hardwareProfile: presentRecord(term, hardwareProfiles, profile) }
    },

    async deleteHardwareProfile({ dryRun, name }, context) {
      await authorizeMutation(current, context).submit('DeleteHardwareProfile', { dryRun, name })
      return {}
    },
  }
}

/** A built-in profile, which has a name but no history. */
function fromLibrary(library: ProfileLibrary, name: string): HardwareProfile | undefined {
  const spec = library.get(name)
  const meta = { name, uid: '', labels: {}, generation: 0, resourceVersion: 0, createdAt: 0 }
  return spec && { meta, spec }
}
