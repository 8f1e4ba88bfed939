/** Cluster settings: named values that apply to the whole cluster. */
import { defineKind } from '../../kind.ts'
import { decideUpdateSettings, type SettingValues } from './values.ts'

declare module '../../common/command.ts' {
  interface Commands {
    readonly UpdateSettings: { readonly values: SettingValues }
  }
}

export const setting = defineKind({ decisions: { UpdateSettings: decideUpdateSettings } })
