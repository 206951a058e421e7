/* Joins the sections of the static library, which has one for each function. Their headers and names
   would be a third of the object. */
SECTIONS {
  .text : { *(.text .text.*) }
  .rodata : { INPUT_SECTION_FLAGS (!SHF_MERGE) *(.rodata .rodata.*) }
  .data.rel.ro : { *(.data.rel.ro .data.rel.ro.*) }
  .data : { *(.data .data.*) }
  .bss : { *(.bss .bss.*) }
  .tdata : { *(.tdata .tdata.*) }
  .tbss : { *(.tbss .tbss.*) }
  .gcc_except_table : { *(.gcc_except_table .gcc_except_table.*) }
  /DISCARD/ : { *(.debug_* .llvmbc .llvmcmd .llvm_addrsig) }
}
