// Made of keelson/v1/oidc.proto by `make gen`.
import type * as model from '../model/oidc.ts'
import type * as pb from '../keelson/v1/oidc.ts'
import * as to from '../../codec/record.ts'
import { roleCodec } from './cluster.ts'

export const oidcGroupCodec = to.record<pb.OidcGroup, model.OidcGroup>({
  name: to.text,
  role: roleCodec,
  tenant: to.text,
})

export const oidcSettingsCodec = to.record<pb.OidcSettings, model.OidcSettings>({
  issuer: to.text,
  clientId: to.text,
  issuerCaPem: to.text,
  scopes: to.texts,
  usernameClaim: to.text,
  groupsClaim: to.text,
  groups: to.list(oidcGroupCodec),
  sessionSeconds: to.number,
})
