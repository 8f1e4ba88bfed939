/** Defines the API resource for storage classes. */
import { classCodec, classSpecCodec } from '@keelson/shared/codec'
import { CONFIGURATION } from '../../common/convergence.ts'
import { defineResource } from '../../kind.ts'
import { admitClassSpec } from './admit.ts'

/** Storage classes in the API. */
export const storageClasses = defineResource({
  message: 'StorageClass',
  kind: 'class',
  codec: classCodec,
  convergence: CONFIGURATION,
  written: {
    codec: classSpecCodec,
    admit: admitClassSpec,
    creates: 'CreateClass',
    updates: 'UpdateClass',
    deletes: 'DeleteClass',
  },
})
