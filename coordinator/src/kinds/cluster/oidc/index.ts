/** Single sign-on: the provider's settings, the access that groups grant, and sessions. */
import type { OidcSettings, UserToken } from '@keelson/shared/model'
import { defineKind } from '../../kind.ts'
import { decideCreateOidcSession } from './sessions.ts'
import { decideDeleteOidcSettings, decideSetOidcSettings } from './settings.ts'

declare module '../../common/command.ts' {
  interface Commands {
    readonly SetOidcSettings: {
      readonly settings: OidcSettings
      /** Undefined keeps the stored secret. */
      readonly clientSecret: string | undefined
      /** Used if the change starts a new epoch. */
      readonly flowKey: string
      readonly dryRun: boolean
    }
    readonly DeleteOidcSettings: { readonly dryRun: boolean }
    readonly CreateOidcSession: { readonly session: Omit<UserToken, 'createdAt'> }
  }
}

export const oidc = defineKind({
  decisions: {
    SetOidcSettings: decideSetOidcSettings,
    DeleteOidcSettings: decideDeleteOidcSettings,
    CreateOidcSession: decideCreateOidcSession,
  },
})
