/** Defines the name and tenant fields that many forms share. */
import { checkName } from '@keelson/shared/model'
import type { Field } from './field.ts'

/** The name of a new resource. */
export const nameField = (noun: string, initial = ''): Field => ({
  name: 'name',
  label: 'Name',
  kind: 'text',
  initial,
  required: true,
  validate: (name) => checkName(noun, name),
  errorPattern: /already exists/,
})

/** The owner of a new resource. Option lists follow it. */
export const TENANT_FIELD: Field = {
  name: 'tenant',
  label: 'Tenant',
  kind: 'tenant',
  placeholder: 'Your own',
  errorPattern: /^tenant (name|\S+ (not found|does not exist))/,
}
