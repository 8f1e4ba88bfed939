/** Hardware profiles: the expected hardware of nodes, and conformance to it. */
import type { HardwareProfileSpec } from '@keelson/shared/model'
import type { AdoptedProfile, Labels } from '../../common/command.ts'
import { defineKind } from '../../kind.ts'
import { decideJudgeHardware } from './evaluate.ts'
import {
  decideCreateHardwareProfile,
  decideDeleteHardwareProfile,
  decideUpdateHardwareProfile,
} from './profile.ts'
import { hardwareProfiles } from './resource.ts'

declare module '../../common/command.ts' {
  interface Commands {
    readonly CreateHardwareProfile: {
      readonly name: string
      readonly labels: Labels
      readonly spec: HardwareProfileSpec
      /** Built-in profiles to store, unless they exist already. */
      readonly adopted: readonly AdoptedProfile[]
    }
    readonly UpdateHardwareProfile: {
      readonly name: string
      /** The whole new spec. */
      readonly spec: HardwareProfileSpec
      /** Built-in profiles to store, unless they exist already. */
      readonly adopted: readonly AdoptedProfile[]
      /** 0 skips the version check. */
      readonly expectedResourceVersion: number
    }
    readonly DeleteHardwareProfile: { readonly name: string }
    /** Compares up to 50 nodes with their hardware profiles. */
    readonly JudgeHardware: { readonly nodes: readonly string[] }
  }
}

export const profile = defineKind({
  resource: hardwareProfiles,
  decisions: {
    CreateHardwareProfile: decideCreateHardwareProfile,
    UpdateHardwareProfile: decideUpdateHardwareProfile,
    DeleteHardwareProfile: decideDeleteHardwareProfile,
    JudgeHardware: decideJudgeHardware,
  },
})
