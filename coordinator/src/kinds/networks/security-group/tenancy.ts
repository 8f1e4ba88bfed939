/** Declares which security group fields a tenant may set, and which of them name other groups. */
import type { Tenancy } from '../../common/tenancy.ts'

/** Tenant access to security groups. Selectors and rules match only objects of the same owner. */
export const tenancy: Tenancy = {
  fields: {
    SecurityRule: { groups: 'see' },
  },
}
