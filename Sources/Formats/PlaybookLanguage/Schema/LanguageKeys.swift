/// The keys of the language, with the descriptions that the schema has.
package enum LanguageKeys {
    /// By the place where they are written.
    package static var all: [(location: String, fields: [FieldDeclaration])] {
        [
            ("a playbook", PlaybookFields.fields), ("a step", StepFields.fields), ("a group", GroupFields.fields),
            ("an include", CallFields.fields),
        ].map { ($0.0, $0.1.map(shaped)) }
    }

    /// Our key for a name that another tool uses; nil if there is none.
    package static func key(called name: String) -> String? {
        PlaybookFields.otherNames[name] ?? CommonFields.otherNames[name]
    }

    /// The checker reads some keys by itself, so their declarations do not have their forms.
    private static func shaped(_ field: FieldDeclaration) -> FieldDeclaration {
        let shapes = [
            "inputs": InputFields.shape, "cluster": ClusterSettings.shape, "defaults": DefaultFields.shape,
            "notify": NotifySettings.shape, "for-each": LoopItems.shape, "confirm": String.shape,
            "accept": AcceptedCodes.shape, "as": LoginFields.shape, "include": Literal<String>.shape,
        ]
        var field = field
        field.shape = shapes[field.name] ?? field.shape
        return field
    }
}
