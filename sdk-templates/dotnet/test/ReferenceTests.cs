using System.Reflection;
using System.Xml.Linq;

namespace Fitzwire.Tests;

/// <summary>
/// Makes the reference page of the packages from their XML documentation: artifacts/reference.html. The compiler has
/// refused a public member without documentation, and a reference to what does not exist.
/// </summary>
public sealed class ReferenceTests
{
    private const string Style = "body { font-family: sans-serif; max-width: 60em; margin: auto } dt { margin-top: 1em }";

    [Fact]
    public void TheReferencePageHasEveryPublicType()
    {
        var body = new XElement("body", new XElement("h1", "Fitzwire"));
        foreach (string package in new[] { "Fitzwire.Client", "Fitzwire.Extensions.DependencyInjection" })
        {
            var assembly = Assembly.Load(package);
            XElement[] texts = [.. XElement.Load(Path.ChangeExtension(assembly.Location, "xml")).Descendants("member")];
            body.Add(assembly.ExportedTypes.OrderBy(Id, StringComparer.Ordinal).Select(type => Section(type, texts)));
        }
        Assert.Contains("QueryAsync(String route, CancellationToken", body.Value, StringComparison.Ordinal);
        new XElement("html", new XElement("style", Style), body)
            .Save(Path.Combine(Vectors.Root, "sdk-templates", "dotnet", "artifacts", "reference.html"));
    }

    private static string Id(Type type) => type.FullName!.Replace('+', '.');

    private static XElement Section(Type type, XElement[] texts)
    {
        IEnumerable<XElement> About(string id) =>
            texts.Where(text => text.Attribute("name")!.Value[2..].Split(["(", "``"], StringSplitOptions.None)[0] == id);

        var members = new XElement("dl");
        foreach (IGrouping<string, MemberInfo> overloads in type.GetMembers().GroupBy(member => member.Name))
        {
            XElement[] about = [.. About($"{Id(type)}.{overloads.Key.Replace('.', '#')}")];
            if (about.Length == 0) continue; // inherited, or made by the compiler
            members.Add(overloads.Select(member => new XElement("dt", new XElement("code", Signature(member)))));
            members.Add(about.Elements().Select(text => new XElement("dd", Words(text))));
        }
        IEnumerable<XElement> own = Assert.Single(About(Id(type))).Elements();
        var title = new XElement("h2", $"{type.Namespace}.{Name(type)}");
        return new("section", title, own.Select(text => new XElement("p", Words(text))), members);
    }

    private static string Words(XNode node) => node switch
    {
        XElement { IsEmpty: true, FirstAttribute: { } link } => link.Value.Split('(', '`')[0].Split('.')[^1],
        XElement { FirstAttribute: { } name } text => $"{name.Value}: {string.Concat(text.Nodes().Select(Words))}",
        XElement text => string.Concat(text.Nodes().Select(Words)),
        _ => ((XText)node).Value,
    };

    private static string Signature(MemberInfo member) => member switch
    {
        MethodInfo method => $"{Name(method.ReturnType)} {method.Name}({Parameters(method)})",
        ConstructorInfo constructor => $"new({Parameters(constructor)})",
        PropertyInfo property => $"{Name(property.PropertyType)} {property.Name}",
        _ => member.Name,
    };

    private static string Parameters(MethodBase method) =>
        string.Join(", ", method.GetParameters().Select(one => $"{Name(one.ParameterType)} {one.Name}"));

    private static string Name(Type type) => type.IsGenericType
        ? $"{type.Name.Split('`')[0]}<{string.Join(", ", type.GetGenericArguments().Select(Name))}>"
        : type.Name;
}
