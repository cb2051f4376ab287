object as enum: serde also reads a value from an object that has it as its only key
time with a space: chrono takes a space for the T
