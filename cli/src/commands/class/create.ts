/** `keelson class create`: create a storage class. */

import {
  type CreateStorageClassRequest,
  CreateStorageClassResponse,
  StorageClassServiceService,
} from '@keelson/shared/api'
import { outcomeView, rowView } from '../../resource/index.ts'
import {
  argument,
  choice,
  choices,
  defineVerb,
  labels,
  mutationFlags,
  required,
  text,
  toggle,
  wholeNumber,
} from '../../verb/index.ts'
import { POOL_KINDS, poolKindValue } from '../pool/kind.ts'
import { accessFlag, accessValue } from './access.ts'
import { classKind, MODES, modeValue } from './kind.ts'
import { diskLimitsFromFlags, limitFlags } from './limit.ts'
import { replicationFlags, replicationPolicyFromFlags } from './replication.ts'

/** `class create`. */
export const create = defineVerb({
  name: 'create',
  summary: 'create a storage class',
  description:
    'Use class edit to change the class later. Changes apply to volumes placed afterwards.',
  args: { name: argument('name of the class') },
  flags: {
    replicas: required(wholeNumber('count', 'number of replicas of each volume', [1, 8])),
    pool: text('name', 'use only pools with this name', { complete: 'pool' }),
    kind: choices(POOL_KINDS, 'use only pools of these kinds; may be repeated'),
    poolSelector: text('selector', 'use only pools with matching labels, such as "tier=gold"'),
    encrypted: toggle('use only encrypted pools'),
    failureDomain: text('label', 'node label that defines failure domains (default: rack)'),
    failureDomainMode: choice(
      MODES,
      'how replicas are spread over failure domains (default: prefer-different)',
    ),
    access: accessFlag,
    ...replicationFlags,
    filesystem: choice(['ext4', 'xfs'], 'file system to create on new volumes (default: none)'),
    ...limitFlags,
    label: labels('labels of the class; may be repeated'),
    ...mutationFlags,
  },
  examples: [
    'class create replicated --replicas 3 --failure-domain-mode different',
    'class create gold --replicas 2 --pool-selector tier=gold --kind FILE',
    'class create safe --replicas 3 --quorum majority --on-no-quorum io-error --filesystem xfs',
    'class create bronze --replicas 2 --iops 500 --bandwidth 50MiB/s',
    'class create secure --replicas 2 --encrypted',
    'class create shared --replicas 3 --access remote',
    'class create far --replicas 2 --protocol A --drbd-option net.ping-int=20',
    'class create zonal --replicas 2 --failure-domain topology.kubernetes.io/zone',
  ],
  async run({ args: { name }, flags, session }) {
    const client = await session.client()
    const { createStorageClass } = StorageClassServiceService
    const request: CreateStorageClassRequest = {
      name,
      spec: {
        replicas: flags.replicas,
        pool: flags.pool ?? '',
        poolKinds: flags.kind.map(poolKindValue),
        poolSelector: flags.poolSelector ?? '',
        encrypted: flags.encrypted || undefined,
        failureDomain: flags.failureDomain ?? '',
        failureDomainMode: modeValue(flags.failureDomainMode),
        access: accessValue(flags.access),
        replication: replicationPolicyFromFlags(flags),
        filesystem: flags.filesystem ?? '',
        vmDiskLimits: diskLimitsFromFlags(flags),
      },
      labels: { ...flags.label },
      dryRun: flags.dryRun,
    }

    const response = await client.call(createStorageClass, request)
    const json = CreateStorageClassResponse.toJSON(response)
    if (flags.dryRun) return session.print(outcomeView(`class/${name}`, 'would be created', json))

    await session.print(rowView(classKind, response.storageClass, json))
  },
})
