# Released signatures that are written differently today, although no program can notice: for example, a compiler prints
# a type in another way. An entry cannot excuse a name that is gone. Delete the entries when you record a release.
#
#   - why: the reason that no program breaks
#     surface: go, typescript, python, rust, dotnet or programs
#     name: the second column of the released line
#     recorded: its third column
#     current: what stands for it today

- why: each item is still a StreamRecord, whose optional cursor is present
  surface: typescript
  name: StreamReader
  recorded: "[Symbol.asyncIterator](): AsyncIterableIterator<StreamRecord>;"
  current: "[Symbol.asyncIterator](): AsyncIterableIterator<StreamRecord & { readonly cursor: string; }>;"

- why: rustdoc prints the path of Json because another type has that name
  surface: rust
  name: typed.Codec
  recorded: "impl<T: Serialize + DeserializeOwned> Codec<T> for Json"
  current: "impl<T: Serialize + DeserializeOwned> Codec<T> for fitzwire::typed::Json"
