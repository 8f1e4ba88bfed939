# A boot sector that causes a KVM internal error. KVM must emulate each access to video memory, and
# its emulator does not implement x87 loads.
	.code16
	mov $0xb800, %ax
	mov %ax, %ds
	fldl 0
1:	hlt
	jmp 1b

	.org 510
	.word 0xaa55
