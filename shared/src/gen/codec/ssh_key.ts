// Made of keelson/v1/ssh_key.proto by `make gen`.
import type * as model from '../model/ssh_key.ts'
import type * as pb from '../keelson/v1/ssh_key.ts'
import * as to from '../../codec/record.ts'
import { objectMetaCodec } from './common.ts'

export const sshKeySpecCodec = to.record<pb.SshKeySpec, model.SshKeySpec>({
  publicKey: to.text,
})

export const sshKeyStatusCodec = to.record<pb.SshKeyStatus, model.SshKeyStatus>({
  fingerprint: to.text,
})

export const sshKeyCodec = to.record<pb.SshKey, model.SshKey>({
  meta: to.required(objectMetaCodec),
  spec: to.required(sshKeySpecCodec),
  status: to.required(sshKeyStatusCodec),
})
