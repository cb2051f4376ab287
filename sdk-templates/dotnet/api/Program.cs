// Prints the API of packages in the form of internal/dev/cmd/sdkparity. The first one that is named is that of the client.

using System.Collections;
using System.IO.Compression;
using System.Reflection;
using System.Runtime.CompilerServices;
using System.Runtime.Loader;

const BindingFlags All = BindingFlags.Public | BindingFlags.NonPublic | BindingFlags.Instance | BindingFlags.Static;

Assembly[] assemblies = [.. args.Select(Load)];
Type root = Named("FitzException");
foreach (Type type in assemblies.SelectMany(one => one.ExportedTypes))
{
    bool shared = type.Assembly == root.Assembly && type.Namespace == root.Namespace && !type.IsNested;
    foreach ((string kind, string name, object? detail) in Declarations(type))
    {
        Print(shared ? kind : "other", shared ? name : $"{type.DeclaringType?.Name ?? type.Namespace}.{name}", detail);
    }
    if (shared && type.Name.EndsWith("Options", StringComparison.Ordinal))
    {
        Values("default", type.Name, Activator.CreateInstance(type));
    }
}
foreach (FieldInfo field in Named("Defaults").GetFields()) Values("constant", field.Name, field.GetValue(null));
foreach (object meaning in (IEnumerable)Named("Errors").GetField("All")!.GetValue(null)!)
{
    dynamic error = root.GetMethod("Of")!.Invoke(null, [meaning.GetType().GetProperty("Code")!.GetValue(meaning), ""])!;
    Print("error", (string)error.Code, $"{error.Number ?? 0} {error.GetType().Name} {error.Retry} {error.Outcome}");
}

Type Named(string name) => assemblies[0].GetTypes().Single(type => type.Name == name);

IEnumerable<(string Kind, string Name, object? Detail)> Declarations(Type type)
{
    string name = type.Name.Split('`')[0];
    bool error = type.IsSubclassOf(root);
    // One more property that must be given is a change of the type.
    IEnumerable<string> required = type.GetProperties()
        .Where(one => one.IsDefined(typeof(RequiredMemberAttribute))).Select(one => $" {one.Name}").Order();
    string form = (type.IsAbstract ? "abstract " : "") + (type.IsSealed ? "sealed " : "");
    yield return (error ? "class" : "type", name, $"{form}{type} : {type.BaseType}{string.Concat(required)}");
    foreach (Type face in type.GetInterfaces().Except(type.BaseType?.GetInterfaces() ?? []).Where(one => one.IsVisible))
    {
        yield return ("other", name, face);
    }
    foreach (MemberInfo member in type.GetMembers(error ? All | BindingFlags.DeclaredOnly : All))
    {
        if (member.DeclaringType!.Assembly != type.Assembly || member.Name == "Finalize") continue;
        switch (member)
        {
            case FieldInfo { IsPublic: true, IsLiteral: true } field:
                yield return ("value", $"{name}.{field.Name}", field.GetRawConstantValue());
                break;
            case FieldInfo { IsPublic: true, IsSpecialName: false } field:
                yield return ("member", $"{name}.{field.Name}", field.FieldType);
                break;
            case Type { IsNestedPublic: true }:
                yield return ("value", $"{name}.{member.Name}", "");
                break;
            case MethodBase method when method.IsPublic || method.IsFamily:
                bool accessor = method.Name.Split('_')[0] is "get" or "set" or "add" or "remove";
                // Constructors, operators, overrides and what records and delegates bring along belong to the language.
                bool named = method is MethodInfo { IsPublic: true } info
                    && !type.IsSubclassOf(typeof(Delegate))
                    && info.GetBaseDefinition().DeclaringType == info.DeclaringType
                    && (accessor || !(method.IsSpecialName || method.IsDefined(typeof(CompilerGeneratedAttribute))));
                string own = accessor ? method.Name.Split('_', 2)[1] : method.Name;
                yield return (named ? "member" : "other", $"{name}.{own}", Signature(method));
                break;
        }
    }
}

static string Signature(MethodBase method)
{
    static string Text(ParameterInfo one)
    {
        bool nullable = new NullabilityInfoContext().Create(one).ReadState == NullabilityState.Nullable;
        string init = one.GetRequiredCustomModifiers().Contains(typeof(IsExternalInit)) ? "init" : "";
        string optional = one.IsOptional ? $" = {one.DefaultValue ?? "default"}" : "";
        return $"{one.ParameterType}{(nullable ? "?" : "")} {one.Name}{init}{optional}";
    }

    string form = method.IsStatic ? "static " : method.IsVirtual && !method.IsFinal ? "virtual " : "";
    string result = method is MethodInfo info ? Text(info.ReturnParameter) : "";
    string parameters = string.Join(", ", method.GetParameters().Select(Text));
    return $"{(method.IsFamily ? "protected " : "")}{form}{result}({parameters})";
}

void Values(string kind, string name, object? value)
{
    if (value is TimeSpan time) Print(kind, name, time.TotalSeconds);
    else if (value is IConvertible) Print(kind, name, value);
    else if (value?.GetType().Assembly == root.Assembly)
    {
        foreach (PropertyInfo one in value.GetType().GetProperties())
        {
            Values(kind, $"{name}.{one.Name}", one.GetValue(value));
        }
    }
}

static void Print(string kind, string name, object? detail) => Console.WriteLine($"{kind}\t{name}\t{detail}");

static Assembly Load(string package)
{
    using ZipArchive archive = ZipFile.OpenRead(package);
    using Stream library = archive.Entries.First(entry => Path.GetExtension(entry.Name) == ".dll").Open();
    using var copy = new MemoryStream();
    library.CopyTo(copy);
    copy.Position = 0;
    return AssemblyLoadContext.Default.LoadFromStream(copy);
}
