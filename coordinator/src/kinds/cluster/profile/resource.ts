/** Defines the API resource for hardware profiles. */
import { hardwareProfileCodec } from '@keelson/shared/codec'
import { CONFIGURATION } from '../../common/convergence.ts'
import { defineResource } from '../../kind.ts'

/** Hardware profiles in the API. */
export const hardwareProfiles = defineResource({
  message: 'HardwareProfile',
  kind: 'hardwareProfile',
  codec: hardwareProfileCodec,
  convergence: CONFIGURATION,
})
