/** Parses Kubernetes resource quantities leniently. */
import { parseQuantity as strictly } from '@keelson/shared/apps'

/** The value of a quantity such as "250m", "1.5Gi" or "1e3"; 0 if it is missing or invalid. */
export function quantityOrZero(quantity: string | number | undefined): number {
  try {
    return strictly(String(quantity ?? 0))
  } catch {
    return 0
  }
}
