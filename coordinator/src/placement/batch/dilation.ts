/**
 * Numerical helper for the capacity bound in `prices.ts`: a space dilation matrix, which rescales
 * the search directions of subgradient descent so that it converges faster.
 */

/** A linear transformation of the search space, which starts as the identity. */
export interface Dilation {
  /**
   * Writes to `direction` the search direction for the subgradient `slope`, with unit length in the
   * transformed space. Returns false if the transformed subgradient is almost zero.
   */
  direct(slope: Float64Array, direction: Float64Array): boolean
  /** Permanently contracts the space along a vector. */
  shorten(vector: Float64Array): void
}

/** `shorten` multiplies lengths along its vector by this factor. */
const CONTRACTION_FACTOR = 0.4
const MIN_SLOPE_LENGTH = 1e-9

/**
 * Creates a helper that keeps a subgradient descent from zigzagging, by rescaling its search space
 * (space dilation). `direct` turns a subgradient into a search direction. `shorten` shrinks the
 * space along a vector, so that later directions point less that way.
 *
 * The rescaling is a `size` × `size` matrix, stored row by row, which starts as the identity.
 */
export function createDilation(size: number): Dilation {
  const matrix = new Float64Array(size * size)
  for (let row = 0; row < size; row++) matrix[row * size + row] = 1

  const transformed = new Float64Array(size)
  const contractionAxis = new Float64Array(size)

  /**
   * Writes the search direction for the subgradient `slope` to `direction`, and leaves the
   * normalized subgradient of the rescaled space in `transformed`. Returns false if that
   * subgradient is almost zero, so that there is no direction to follow.
   */
  function direct(slope: Float64Array, direction: Float64Array): boolean {
    // transformed = transpose(matrix) × slope, normalized to length 1.
    transformed.fill(0)

    for (let row = 0; row < size; row++) {
      // Skipping zeros only saves work.
      const component = slope[row]!
      if (component === 0) continue

      for (let column = 0; column < size; column++) {
        transformed[column]! += matrix[row * size + column]! * component
      }
    }

    const length = Math.hypot(...transformed)
    if (length < MIN_SLOPE_LENGTH) return false

    for (let column = 0; column < size; column++) transformed[column]! /= length

    // direction = matrix × transformed, which maps the vector back to the original space.
    for (let row = 0; row < size; row++) {
      let sum = 0
      for (let column = 0; column < size; column++) {
        sum += matrix[row * size + column]! * transformed[column]!
      }

      direction[row] = sum
    }

    return true
  }

  return {
    direct,
    shorten(vector) {
      // `direct` fills both `contractionAxis` and `transformed`.
      const hasAxis = direct(vector, contractionAxis)
      if (!hasAxis) return

      // matrix -= (1 - CONTRACTION_FACTOR) × contractionAxis × transpose(transformed)
      for (let row = 0; row < size; row++) {
        const rowFactor = (1 - CONTRACTION_FACTOR) * contractionAxis[row]!
        for (let column = 0; column < size; column++) {
          matrix[row * size + column]! -= rowFactor * transformed[column]!
        }
      }
    },
  }
}
